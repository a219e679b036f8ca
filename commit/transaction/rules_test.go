package transaction_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/commit/transaction"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// TestOrder: whatever the order of the branches, they prepare one by one in that of the names,
// and after a failure the rest is left alone.
func TestOrder(t *testing.T) {
	a, b := newAccount(0), newAccount(0)
	m := open(t, sim.NewDisk(1), a, b)
	var mu sync.Mutex // guards calls
	var calls string
	note := func(what string) {
		mu.Lock()
		calls += what
		mu.Unlock()
	}
	branch := func(name string, err error) transaction.Branch {
		return transaction.Branch{Resource: name, Prepare: func(context.Context, string) error {
			note("(" + name)
			defer note(")")
			return err
		}}
	}
	for range 20 {
		if err := m.Commit(t.Context(), branch("b", nil), branch("a", nil)); err != nil {
			t.Fatal(err)
		}
	}
	if want := strings.Repeat("(a)(b)", 20); calls != want {
		t.Errorf("prepared: %s, want %s", calls, want)
	}
	calls = ""
	if err := m.Commit(t.Context(), branch("b", nil), branch("a", errAway)); !errors.Is(err, errAway) {
		t.Errorf("the first branch fails: %v", err)
	}
	if calls != "(a)" {
		t.Errorf("prepared: %s, want (a)", calls)
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
	if b.count("abort") > 0 {
		t.Error("b was told to abort what it has never heard of")
	}
}

// TestCrossing transfers between two databases in both directions at a time. If the branches
// did not prepare in one order, two transfers would soon hold what the other wants.
func TestCrossing(t *testing.T) {
	testutil.SoakOnly(t)
	a, b := openDatabase(t, 100), openDatabase(t, 100)
	m := open(t, sim.NewDisk(1), transaction.On(a), transaction.On(b))
	var wg sync.WaitGroup
	for i := range 6 {
		amount := 1 - i%2*2
		wg.Go(func() {
			for range 10 {
				err := m.Commit(t.Context(),
					transaction.Branch{Resource: "a", Prepare: add(a, amount)}, transaction.Branch{Resource: "b", Prepare: add(b, -amount)})
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	if x, y := balance(t, a), balance(t, b); x != 100 || y != 100 {
		t.Errorf("the balances are %d and %d", x, y)
	}
}

// TestHeuristic has an operator who ends one half by hand while the other is committed.
func TestHeuristic(t *testing.T) {
	a, b := openDatabase(t, 100), openDatabase(t, 0)
	var log bytes.Buffer
	m := mustOpen(t, transaction.Config{
		Logger:    slog.New(slog.NewTextHandler(&log, nil)),
		Resources: map[string]transaction.Resource{"a": transaction.On(a), "b": transaction.On(b)},
	}.On(sim.NewDisk(1)))
	err := m.Commit(t.Context(),
		transaction.Branch{Resource: "a", Prepare: add(a, -30)},
		transaction.Branch{Resource: "b", Prepare: func(ctx context.Context, id string) error {
			return errors.Join(add(b, 30)(ctx, id), b.AbortPrepared(ctx, id))
		}})
	if !errors.Is(err, transaction.ErrHeuristic) || !strings.Contains(err.Error(), `"b"`) {
		t.Errorf("b was aborted by hand: %v", err)
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
	if !strings.Contains(log.String(), "level=ERROR") {
		t.Errorf("nobody will notice: %s", &log)
	}
}

// TestInUse: a log has one Manager.
func TestInUse(t *testing.T) {
	c := transaction.Config{Dir: t.TempDir(), Resources: map[string]transaction.Resource{"a": newAccount(0)}}
	m := mustOpen(t, c)
	if _, err := transaction.Open(c); !errors.Is(err, transaction.ErrInUse) {
		t.Errorf("a second one: %v", err)
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
	mustOpen(t, c)
}

// TestStrangers: what another Manager has prepared is none of this one's business, and their
// IDs are never the same.
func TestStrangers(t *testing.T) {
	a, b := newAccount(100), newAccount(0)
	first, second := open(t, sim.NewDisk(1), a, b), open(t, sim.NewDisk(1), a, b)
	var mine string
	err := first.Commit(t.Context(), transaction.Branch{Resource: "a", Prepare: func(ctx context.Context, id string) error {
		mine = id
		if err := a.add(-1)(ctx, id); err != nil {
			return err
		}
		asked := a.count("prepared")
		testutil.Eventually(t, "both managers have asked", func() bool { return a.count("prepared") > asked+10 })
		if _, prepared := a.state(); prepared != 1 {
			return fmt.Errorf("%s was aborted", id)
		}
		return transfer(ctx, second, a, b, 1)
	}})
	if err != nil {
		t.Error(mine, err)
	}
	want(t, a, b, 98, 1)
}

// TestRetries has a resource that is away for some time after the decision.
func TestRetries(t *testing.T) {
	a, b := newAccount(100), newAccount(0)
	tries := 0
	b.failWith(func(call string, done bool) error {
		if call == "commit" && !done {
			if tries++; tries <= 5 {
				return errAway
			}
		}
		return nil
	})
	m := open(t, sim.NewDisk(1), a, b)
	begin := time.Now()
	if err := transfer(t.Context(), m, a, b, 30); err != nil {
		t.Error(err)
	}
	t.Logf("%d tries in %v", tries, time.Since(begin))
	want(t, a, b, 70, 30)
	if err := m.Close(); err != nil {
		t.Error(err)
	}
}
