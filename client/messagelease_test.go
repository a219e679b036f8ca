package client_test

import (
	"context"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
)

func TestMessageLease(t *testing.T) {
	t.Parallel()
	t.Run("embedded", func(t *testing.T) { checkMessageLease(t, openServer(t)) })
	t.Run("network", func(t *testing.T) { checkMessageLease(t, openClient(t, openServer(t).MemcacheAddr())) })
}

func checkMessageLease(t *testing.T, db database) {
	ctx, box := t.Context(), db.Mailbox("box")
	must(t, box.Send(ctx, []byte("job")))
	first, err := box.Take(ctx)
	must(t, err)
	if first.Extend(ctx, 0) == nil {
		t.Error("Extend accepts a lease of 0")
	}
	must(t, first.Extend(ctx, 2*time.Hour))
	must(t, first.Extend(ctx, time.Millisecond))
	if left := time.Until(first.Deadline()); left < time.Hour {
		t.Errorf("%v are left", left)
	}

	working, cancel := context.WithCancel(ctx)
	held, err := first.KeepAlive(working)
	must(t, err)
	cancel()
	must(t, first.Release(held))
	if held.Err() == nil || time.Until(first.Deadline()) > 0 {
		t.Errorf("after Release: %v, deadline %v", held.Err(), first.Deadline())
	}

	second, err := box.TryTake(ctx)
	must(t, err)
	wantError(t, first.Extend(ctx, time.Hour), "Extend", "box", client.ErrLost)
	wantError(t, first.Release(ctx), "Release", "box", client.ErrLost)
	_, err = first.KeepAlive(ctx)
	wantError(t, err, "KeepAlive", "box", client.ErrLost)
	for range 2 { // a repeated Ack succeeds only within the lease
		wantError(t, first.Ack(ctx), "Ack", "box", client.ErrLost)
	}

	held, err = second.KeepAlive(ctx)
	must(t, err)
	must(t, second.Ack(held))
	mustMatch(t, context.Cause(held), context.Canceled)
	wantError(t, second.Release(ctx), "Release", "box", client.ErrLost)
}

func TestMessageLeaseAfterLostReplies(t *testing.T) {
	t.Parallel()
	cluster := testutil.NewFakeCluster(t, openServer(t).MemcacheAddr())
	ctx, box := t.Context(), openClient(t, cluster.List()).Mailbox("box")
	must(t, box.Send(ctx, []byte("job")))
	for _, fault := range []testutil.Fault{testutil.Crash, testutil.Depose, testutil.Resign} {
		m, err := box.TryTake(ctx)
		must(t, err)
		cluster.FailAt("lease", fault)
		must(t, m.Extend(ctx, time.Hour))
		cluster.FailAt("lease", fault)
		must(t, m.Release(ctx))
		if !cluster.Failed() {
			t.Errorf("fault %v was not injected", fault)
		}
	}
}
