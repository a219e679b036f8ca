package transaction_test

import (
	"context"
	"log/slog"
	"slices"
	"testing"

	"weensydb/commit/transaction"
	"weensydb/internal/testutil"
)

// leftBehind returns the Config of a Manager that was closed while n transactions, which it could
// not abort, were prepared at a.
func leftBehind(t *testing.T, n int) (c transaction.Config, a *account) {
	a, b := newAccount(0), newAccount(0)
	a.failWith(func(call string, _ bool) error { return map[string]error{"abort": errAway}[call] })
	defer a.failWith(nil)
	c = transaction.Config{Dir: t.TempDir(), Resources: map[string]transaction.Resource{"a": a, "b": b}, Logger: slog.New(slog.DiscardHandler)}
	m := mustOpen(t, c)
	for range n {
		transfer(t.Context(), m, a, b, -1) // b refuses
	}
	m.Close()
	if _, prepared := a.state(); prepared != n {
		t.Fatalf("%d are prepared, want %d", prepared, n)
	}
	return c, a
}

// mustOpen opens a Manager until the test ends.
func mustOpen(t *testing.T, c transaction.Config) *transaction.Manager {
	t.Helper()
	m, err := transaction.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	return m
}

// A distant account lists its transactions, in order, when it may; and cannot abort one of them.
type distant struct {
	*account
	may   chan struct{}
	stuck string
}

func (d distant) Prepared(ctx context.Context) ([]string, error) {
	<-d.may
	ids, _ := d.account.Prepared(ctx)
	slices.Sort(ids)
	return ids, ctx.Err()
}

func (d distant) Abort(ctx context.Context, id string) error {
	if id == d.stuck {
		return errAway
	}
	return d.account.Abort(ctx, id)
}

// TestShortLife: to open a Manager and to close it ends what the last one has left.
func TestShortLife(t *testing.T) {
	c, a := leftBehind(t, 3)
	may, closed := make(chan struct{}), make(chan error)
	c.Resources["a"] = distant{account: a, may: may}
	m := mustOpen(t, c)
	for range 2 {
		go func() { closed <- m.Close() }()
	}
	<-closed // the one that came second: the other waits
	close(may)
	<-closed
	if _, prepared := a.state(); prepared != 0 {
		t.Errorf("%d are still prepared", prepared)
	}
}

// TestStuckAbort: a transaction that cannot be aborted does not keep others prepared.
func TestStuckAbort(t *testing.T) {
	c, a := leftBehind(t, 5)
	ids, _ := a.Prepared(t.Context())
	may := make(chan struct{})
	close(may)
	c.Resources["a"] = distant{a, may, slices.Min(ids)}
	mustOpen(t, c)
	testutil.Eventually(t, "only one is prepared", func() bool { _, prepared := a.state(); return prepared == 1 })
}
