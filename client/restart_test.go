package client_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// A counter counts what a goroutine has been told of its own key.
type counter struct {
	key         string
	sure, maybe uint64 // increments that have happened; that may have
}

// TestRestart: 100 goroutines count over 4 connections, and sometimes do not wait for
// the reply, while the server is killed and started again. Only a short context fails a call, and no
// increment is lost, made twice, or made though it was said not to be.
func TestRestart(t *testing.T) {
	server := dbtest.StartServer(t)
	db := openClient(t, server.Addr)
	counters := make([]counter, 100)
	for i := range counters {
		counters[i].key = fmt.Sprint("counter", i)
		must(t, db.Set(t.Context(), counters[i].key, []byte("0")))
	}
	var done atomic.Int64
	var quit atomic.Bool
	var callers sync.WaitGroup
	for i := range counters {
		callers.Go(func() {
			for !quit.Load() {
				if err := counters[i].count(t, db); err != nil {
					t.Error(err)
					return
				}
				done.Add(1)
			}
		})
	}
	kills := 4
	if testutil.Quick() {
		kills = 2
	}
	for range kills {
		waitForMore(t, &done, 1000)
		server.Kill()
		server.Start(t)
	}
	waitForMore(t, &done, 1000)
	quit.Store(true)
	callers.Wait()
	unsure := uint64(0)
	for i := range counters {
		must(t, counters[i].check(t, db))
		unsure += counters[i].maybe
	}
	t.Logf("%d increments, of which the outcome of %d was unknown", done.Load(), unsure)
}

// count increments, and sometimes looks at what has become of it.
func (c *counter) count(t *testing.T, db *client.Client) error {
	ctx, cancel := t.Context(), func() {}
	if testutil.N(8) == 0 {
		ctx, cancel = context.WithTimeout(ctx, testutil.N(time.Millisecond))
	}
	defer cancel()
	_, err := db.Increment(ctx, c.key, 1)
	switch {
	case err == nil:
		c.sure++
	case errors.Is(err, client.ErrUnknownOutcome) && ctx.Err() != nil:
		c.maybe++
	case !errors.Is(err, context.DeadlineExceeded):
		return err
	}
	if testutil.N(8) == 0 {
		return c.check(t, db)
	}
	return nil
}

// check compares the number with what was told.
func (c *counter) check(t *testing.T, db *client.Client) error {
	item, err := db.Get(t.Context(), c.key)
	if err != nil {
		return err
	}
	n, err := strconv.ParseUint(string(item.Value), 10, 64)
	if err != nil || n < c.sure || n > c.sure+c.maybe {
		return fmt.Errorf("%s is %s after %d increments and perhaps %d more", c.key, item.Value, c.sure, c.maybe)
	}
	return nil
}

// waitForMore waits until n has grown by more.
func waitForMore(t *testing.T, n *atomic.Int64, more int64) {
	t.Helper()
	begin := n.Load()
	testutil.Poll(func() bool { return n.Load() >= begin+more || t.Failed() })
	if n.Load() < begin+more {
		t.Fatalf("only %d operations more", n.Load()-begin)
	}
}

// TestCoordinationAcrossRestarts kills a single server after each step, before the client gets the reply.
func TestCoordinationAcrossRestarts(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	server, ctx := dbtest.StartServer(t), t.Context()
	var doomed atomic.Pointer[string]
	killed := make(chan struct{})
	cl := openWith(t, client.Config{Conns: 1, Addr: relay(t, func() string { return server.Addr }, func(line string) string {
		if reply := doomed.Load(); reply != nil && strings.HasPrefix(line, *reply) {
			doomed.Store(nil)
			server.Kill()
			close(killed)
			return ""
		}
		return line
	})})
	var message *client.Message
	var grant *client.Grant
	for _, step := range []struct {
		reply string
		call  func() error
	}{
		{"SENT", func() error { return cl.Mailbox("a").Send(ctx, []byte("job")) }},
		{"MESSAGE", func() (err error) { message, err = cl.Mailbox("a").TryTake(ctx); return err }},
		{"ACKED", func() error { return message.Ack(ctx) }},
		{"LOCKED", func() (err error) { grant, err = cl.Mutex("m").TryLock(ctx); return err }},
		{"UNLOCKED", func() error { return grant.Unlock(ctx) }},
		{"PREPARED", func() error { return cl.Prepare(ctx, "t", []string{"k"}, put("v", "k")) }},
		{"COMMITTED", func() error { return cl.CommitPrepared(ctx, "t") }},
	} {
		killed = make(chan struct{})
		doomed.Store(&step.reply)
		result := make(chan error, 1)
		go func() { result <- step.call() }()
		select {
		case <-killed:
		case err := <-result:
			t.Fatalf("no reply %s: %v", step.reply, err)
		}
		server.Start(t)
		must(t, <-result)
	}
	wantValue(t, cl, "k", "v")
	wantMessages(t, cl.Mailbox("a"))
}
