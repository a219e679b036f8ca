package transaction_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/commit/transaction"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// open opens a manager of two accounts.
func open(t *testing.T, disk wal.FS, a, b transaction.Resource) *transaction.Manager {
	t.Helper()
	return mustOpen(t, transaction.Config{
		Resources: map[string]transaction.Resource{"a": a, "b": b},
		Timeout:   time.Hour, Poll: 10 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	}.On(disk))
}

// ended waits until nothing is prepared, and returns the balances.
func ended(t *testing.T, a, b *account) (x, y int) {
	t.Helper()
	testutil.Eventually(t, "everything ended", func() bool {
		_, p := a.state()
		_, q := b.state()
		return p+q == 0
	})
	x, _ = a.state()
	y, _ = b.state()
	return x, y
}

// want waits until nothing is prepared, and compares the balances.
func want(t *testing.T, a, b *account, balanceA, balanceB int) {
	t.Helper()
	if x, y := ended(t, a, b); x != balanceA || y != balanceB {
		t.Errorf("the balances are %d and %d, want %d and %d", x, y, balanceA, balanceB)
	}
}

func TestCommit(t *testing.T) {
	a, b, disk := newAccount(100), newAccount(0), sim.NewDisk(1)
	m := open(t, disk, a, b)
	syncs := disk.Syncs()
	if err := transfer(t.Context(), m, a, b, 30); err != nil {
		t.Fatal(err)
	}
	x, _ := a.state()
	y, _ := b.state()
	if x != 70 || y != 30 {
		t.Errorf("after Commit the balances are %d and %d", x, y)
	}
	if a.count("prepare") != 1 || a.count("commit") != 1 || a.count("abort") != 0 {
		t.Errorf("calls: %d prepare, %d commit, %d abort", a.count("prepare"), a.count("commit"), a.count("abort"))
	}
	t.Logf("%d syncs", disk.Syncs()-syncs)
	err := transfer(t.Context(), m, a, b, 71)
	if !errors.Is(err, transaction.ErrAborted) || !strings.Contains(err.Error(), "71 are not there") {
		t.Errorf("a transfer of what is not there: %v", err)
	}
	want(t, a, b, 70, 30)
	if err := m.Close(); err != nil {
		t.Error(err)
	}
	if err := transfer(t.Context(), m, a, b, 1); !errors.Is(err, transaction.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

// TestCommitRefuses shows mistakes that are found before anything is prepared.
func TestCommitRefuses(t *testing.T) {
	a := newAccount(100)
	m := open(t, sim.NewDisk(1), a, a)
	part := transaction.Branch{Resource: "a", Prepare: a.add(1)}
	for reason, branches := range map[string][]transaction.Branch{
		"no branches": nil, `two branches for resource "a"`: {part, part}, `no resource "c"`: {part, {Resource: "c", Prepare: a.add(1)}},
	} {
		if err := m.Commit(t.Context(), branches...); !errors.Is(err, transaction.ErrAborted) || !strings.Contains(err.Error(), reason) {
			t.Errorf("want %q: %v", reason, err)
		}
	}
	if a.count("prepare") > 0 {
		t.Error("something was prepared")
	}
	if _, err := transaction.Open(transaction.Config{Timeout: -1}); err == nil || strings.Count(err.Error(), "\n") != 2 {
		t.Errorf("three mistakes: %v", err)
	}
	// The log is JSON: after a crash this one would have another name, and no Manager could open it.
	odd := transaction.Config{Resources: map[string]transaction.Resource{"\xff": a}}.On(sim.NewDisk(1))
	if _, err := transaction.Open(odd); err == nil || !strings.Contains(err.Error(), `"\xff"`) {
		t.Errorf("a name that is no text: %v", err)
	}
}

// TestAway has a resource that goes away after it has prepared.
func TestAway(t *testing.T) {
	a, b, disk := newAccount(100), newAccount(0), sim.NewDisk(1)
	ctx, cancel := context.WithCancel(t.Context())
	b.failWith(func(call string, done bool) error {
		if call == "commit" {
			cancel()
			return errAway
		}
		return nil
	})
	m := open(t, disk, a, b)
	if err := transfer(ctx, m, a, b, 30); !errors.Is(err, transaction.ErrPending) {
		t.Errorf("committed, and a resource is away: %v", err)
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
	b.failWith(nil)
	m = open(t, disk, a, b)
	want(t, a, b, 70, 30)
	if err := m.Close(); err != nil {
		t.Error(err)
	}
}

// TestCancel ends the context while a branch prepares.
func TestCancel(t *testing.T) {
	a, b := newAccount(100), newAccount(0)
	m := open(t, sim.NewDisk(1), a, b)
	ctx, cancel := context.WithCancel(t.Context())
	err := m.Commit(ctx,
		transaction.Branch{Resource: "a", Prepare: a.add(-30)},
		transaction.Branch{Resource: "b", Prepare: func(ctx context.Context, id string) error {
			cancel()
			<-ctx.Done()
			return b.add(30)(ctx, id) // too late, but it is prepared
		}})
	if !errors.Is(err, transaction.ErrAborted) || !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	want(t, a, b, 100, 0)
}

// TestUnknownOutcome has a disk that refuses the decision.
func TestUnknownOutcome(t *testing.T) {
	a, b, disk := newAccount(100), newAccount(0), sim.NewDisk(1)
	var broken atomic.Bool
	disk.Refuse = func(op, name string) error {
		if op == "sync" && broken.Load() {
			return errors.New("I/O error")
		}
		return nil
	}
	b.failWith(func(call string, done bool) error {
		if call == "prepare" {
			broken.Store(true)
		}
		return nil
	})
	m := open(t, disk, a, b)
	err := transfer(t.Context(), m, a, b, 30)
	if !errors.Is(err, transaction.ErrUnknownOutcome) {
		t.Errorf("a decision that could not be synced: %v", err)
	}
	if err := m.Close(); err == nil {
		t.Error("Close does not say that the log has failed")
	}
	broken.Store(false)
	open(t, disk.Kill(), a, b)
	if x, y := ended(t, a, b); x+y != 100 {
		t.Errorf("half of it has happened: %d and %d", x, y)
	}
}

// TestStorm has many transfers at a time, and resources that fail before and after they
// have done what they were asked.
func TestStorm(t *testing.T) {
	testutil.SoakOnly(t)
	a, b := newAccount(1000), newAccount(1000)
	for _, x := range []*account{a, b} {
		x.failWith(func(call string, done bool) error {
			if testutil.N(10) == 0 {
				return errAway
			}
			return nil
		})
	}
	m := open(t, sim.NewDisk(1), a, b)
	var wg sync.WaitGroup
	var mu sync.Mutex // guards moved
	moved := 0
	for range 8 {
		wg.Go(func() {
			for range 25 {
				amount := testutil.N(200) - 100
				err := transfer(t.Context(), m, a, b, amount)
				if err == nil {
					mu.Lock()
					moved += amount
					mu.Unlock()
				} else if !errors.Is(err, transaction.ErrAborted) {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	want(t, a, b, 1000-moved, 1000+moved)
	if err := m.Close(); err != nil {
		t.Error(err)
	}
}
