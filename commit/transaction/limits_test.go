package transaction_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"weensydb/commit/transaction"
	"weensydb/sim"
)

// hang is a Prepare that does not return before its context ends.
func hang(ctx context.Context, _ string) error {
	<-ctx.Done()
	return ctx.Err()
}

// limited opens a manager with little patience, and room for one transaction.
func limited(t *testing.T, timeout time.Duration, a, b transaction.Resource) *transaction.Manager {
	t.Helper()
	return mustOpen(t, transaction.Config{
		Resources: map[string]transaction.Resource{"a": a, "b": b},
		Timeout:   timeout, MaxTransactions: 1, Logger: slog.New(slog.DiscardHandler),
	}.On(sim.NewDisk(1)))
}

// TestTimeout has a branch that does not get ready.
func TestTimeout(t *testing.T) {
	a, b := newAccount(100), newAccount(0)
	m := limited(t, 50*time.Millisecond, a, b)
	err := m.Commit(t.Context(), transaction.Branch{Resource: "a", Prepare: a.add(-1)}, transaction.Branch{Resource: "b", Prepare: hang})
	if !errors.Is(err, transaction.ErrAborted) || !strings.Contains(err.Error(), "not prepared within 50ms") {
		t.Errorf("a time-out: %v", err)
	}
	want(t, a, b, 100, 0)
}

// TestMaxTransactions: who finds no room waits, as long as it likes, and nothing is prepared.
func TestMaxTransactions(t *testing.T) {
	a, b := newAccount(100), newAccount(0)
	m := limited(t, time.Hour, a, b)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err := m.Commit(t.Context(), transaction.Branch{Resource: "a", Prepare: func(context.Context, string) error {
		err := transfer(ctx, m, a, b, 1)
		if !errors.Is(err, transaction.ErrAborted) || !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "1 transactions") {
			t.Errorf("there is one already: %v", err)
		}
		return nil
	}})
	if err != nil || a.count("prepare") > 0 {
		t.Errorf("%d prepared, %v", a.count("prepare"), err)
	}
	if err := transfer(t.Context(), m, a, b, 1); err != nil {
		t.Errorf("when there is room again: %v", err)
	}
}

// TestClose ends a manager while a transaction prepares, and while one has been decided.
func TestClose(t *testing.T) {
	a, b := newAccount(100), newAccount(0)
	m := limited(t, time.Hour, a, b)
	err := m.Commit(t.Context(), transaction.Branch{Resource: "a", Prepare: func(ctx context.Context, id string) error {
		go m.Close()
		return errors.Join(a.add(-1)(ctx, id), hang(ctx, id))
	}})
	if !errors.Is(err, transaction.ErrAborted) || !errors.Is(err, transaction.ErrClosed) {
		t.Errorf("closed before the decision: %v", err)
	}
	want(t, a, b, 100, 0)

	m = limited(t, time.Hour, a, b)
	b.failWith(func(call string, done bool) error {
		if call == "commit" {
			go m.Close()
			return errAway
		}
		return nil
	})
	if err := transfer(t.Context(), m, a, b, 1); err != transaction.ErrPending {
		t.Errorf("closed after the decision: %v", err)
	}
	if err := m.Close(); err != transaction.ErrClosed {
		t.Errorf("closed twice: %v", err)
	}
}
