package client_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
)

// consumers are the calls that wait for a message.
var consumers = map[string]func(context.Context, *client.Mailbox) error{
	"Take": func(ctx context.Context, box *client.Mailbox) error {
		m, err := box.Take(ctx)
		if err != nil {
			return err
		}
		return m.Ack(ctx)
	},
	"Receive": func(ctx context.Context, box *client.Mailbox) error {
		_, err := box.Receive(ctx)
		return err
	},
}

// serveWaiters lets that many workers of cl wait, and then sends a job to each.
func serveWaiters(t *testing.T, addr string, cl *client.Client, workers int, consume func(context.Context, *client.Mailbox) error) {
	t.Helper()
	done := make(chan error, workers)
	for range workers {
		go func() { done <- consume(t.Context(), cl.Mailbox("jobs")) }()
	}
	testutil.Eventually(t, "the workers wait", func() bool {
		return len(done) > 0 || tellAt(t, addr, "mailboxes jobs\r\n") == fmt.Sprint("MAILBOX jobs 0 0 0 ", workers)
	})
	for range workers {
		tellAt(t, addr, "send jobs 1\r\nx\r\n")
	}
	for range workers {
		must(t, testutil.Receive(t, "a worker's result", done))
	}
}

func TestWorkersReuseConnections(t *testing.T) {
	t.Parallel()
	for name, consume := range consumers {
		for _, workers := range []int{1, 8} {
			db := openServer(t)
			var opened atomic.Int32
			cl := openMeddled(t, db, func(_ int, line string) fate {
				if line == "version\r\n" {
					opened.Add(1)
				}
				return passed
			})
			replaceable := 0 // spares whose check may have timed out on a busy machine
			for range 5 {
				began := time.Now()
				serveWaiters(t, db.MemcacheAddr(), cl, workers, consume)
				if time.Since(began) >= client.ProbeFor {
					replaceable += workers
				}
			}
			if extra := int(opened.Load()) - 1 - workers; extra < 0 || extra > replaceable {
				t.Errorf("%s: %d workers have opened %d connections", name, workers, opened.Load())
			}
			must(t, cl.Close())
			testutil.Eventually(t, "the spares are closed", func() bool { return cl.Spares() == 0 })
		}
	}
}

func TestBurstLeavesFewSpares(t *testing.T) {
	t.Parallel()
	db := openServer(t)
	cl := openClient(t, db.MemcacheAddr())
	serveWaiters(t, db.MemcacheAddr(), cl, client.MaxSpares+3, consumers["Receive"])
	if got := cl.Spares(); got != client.MaxSpares {
		t.Errorf("%d spares", got)
	}
}

// TestStaleSpare checks that no request for a message is sent on a spare that has broken or gone silent.
func TestStaleSpare(t *testing.T) {
	t.Parallel()
	for name, consume := range consumers {
		for fault, fate := range map[string]fate{"broken": severed, "silent": dropped} {
			t.Run(name+"/"+fault, func(t *testing.T) {
				t.Parallel()
				db := openServer(t)
				var stale atomic.Bool
				cl := openMeddled(t, db, staleSpare(t, &stale, fate))
				serveWaiters(t, db.MemcacheAddr(), cl, 1, consume)
				stale.Store(true)
				serveWaiters(t, db.MemcacheAddr(), cl, 1, consume)
			})
		}
	}
}

// staleSpare applies fault to the second connection once stale is set.
func staleSpare(t *testing.T, stale *atomic.Bool, fault fate) meddler {
	return func(conn int, line string) fate {
		if conn != 1 || !stale.Load() {
			return passed
		}
		if line != "mn\r\n" {
			t.Errorf("%q was sent on the stale connection", line)
		}
		return fault
	}
}
