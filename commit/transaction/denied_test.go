package transaction_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"weensydb/client"
	"weensydb/commit/transaction"
	"weensydb/sim"
)

// A guarded database rejects its first commits, as if the user's rights were revoked for a while.
type guarded struct {
	*account
	rejections chan error
	commits    atomic.Int32
}

func (g *guarded) CommitPrepared(ctx context.Context, name string) error {
	if g.commits.Add(1); len(g.rejections) > 0 {
		return &client.OpError{Op: "CommitPrepared", Key: name, Err: <-g.rejections}
	}
	return g.Commit(ctx, name)
}

func (g *guarded) AbortPrepared(ctx context.Context, name string) error { return g.Abort(ctx, name) }

func (g *guarded) Prepared(context.Context) ([]client.PreparedTx, error) { return nil, nil }

// TestDeniedCommit: a commit that is denied has not happened, so it is neither done nor a
// heuristic outcome. The Manager repeats it.
func TestDeniedCommit(t *testing.T) {
	t.Parallel()
	a, b := newAccount(100), &guarded{account: newAccount(0), rejections: make(chan error, 2)}
	b.rejections <- client.ErrDenied
	b.rejections <- client.ErrAuth
	m := open(t, sim.NewDisk(1), a, transaction.On(b))
	if err := transfer(t.Context(), m, a, b.account, 30); err != nil {
		t.Errorf("Commit: %v", err)
	}
	if want(t, a, b.account, 70, 30); b.commits.Load() < 3 {
		t.Errorf("%d attempts to commit", b.commits.Load())
	}

	denied := func(context.Context, string) error { return client.ErrDenied }
	err := m.Commit(t.Context(), transaction.Branch{Resource: "a", Prepare: a.add(-1)}, transaction.Branch{Resource: "b", Prepare: denied})
	if !errors.Is(err, transaction.ErrAborted) || !errors.Is(err, client.ErrDenied) {
		t.Errorf("a denied prepare: %v", err)
	}
	want(t, a, b.account, 70, 30)
}
