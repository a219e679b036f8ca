package client_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// transferLeadership moves leadership to another node.
func transferLeadership(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	_, err := c.Leader().Admin().Transfer(t.Context(), 0)
	must(t, err)
}

// counting runs callers that each add 1 to a key of their own, in different ways, and fail the
// test on any error. progress waits until each has made another call. stop checks the sums.
func counting(t *testing.T, cl *client.Client, prefix string) (progress, stop func()) {
	ctx := t.Context()
	add := func(key string) func(*client.Tx) error {
		return func(tx *client.Tx) error {
			item, err := tx.Get(key)
			n, _ := strconv.Atoi(string(item.Value))
			return errors.Join(err, tx.Set(key, []byte(strconv.Itoa(n+1))))
		}
	}
	increment := func(key string, _ int64) error { _, err := cl.Increment(ctx, key, 1); return err }
	ways := []func(key string, n int64) error{
		increment, increment, increment,
		func(key string, n int64) error {
			values, keys := numbered(key+"-", 20)
			values[key] = strconv.AppendInt(nil, n+1, 10)
			return errors.Join(cl.SetMulti(ctx, values), cl.DeleteMulti(ctx, keys...))
		},
		func(key string, _ int64) error { return cl.Update(ctx, []string{key}, add(key)) },
		func(key string, n int64) error {
			name := key + "-" + strconv.FormatInt(n, 10)
			err := cl.Prepare(ctx, name, []string{key}, add(key))
			_, listed := cl.Prepared(ctx)
			return errors.Join(err, listed, cl.CommitPrepared(ctx, name))
		},
		func(key string, n int64) error {
			grant, err := cl.Mutex(key).Lock(ctx)
			if err != nil {
				return err
			}
			return errors.Join(increment(key, n), grant.Unlock(ctx))
		},
		func(key string, n int64) error {
			box := cl.Mailbox(key)
			if err := box.Send(ctx, nil); err != nil {
				return err
			}
			message, err := box.TryTake(ctx)
			if err != nil {
				return err
			}
			return errors.Join(increment(key, n), message.Ack(ctx))
		},
	}
	running, cancel := context.WithCancel(ctx)
	var callers sync.WaitGroup
	counts := make([]atomic.Int64, len(ways))
	for i, way := range ways {
		key := prefix + strconv.Itoa(i)
		must(t, cl.Set(ctx, key, []byte("0")))
		callers.Go(func() {
			for ; running.Err() == nil; time.Sleep(5 * time.Millisecond) {
				if err := way(key, counts[i].Load()); err != nil {
					t.Errorf("%s: %v", key, err)
					cancel()
				}
				counts[i].Add(1)
			}
		})
	}
	progress = func() {
		for i := range counts {
			before := counts[i].Load()
			testutil.Eventually(t, "another call", func() bool { return counts[i].Load() > before+1 || running.Err() != nil })
		}
	}
	return progress, sync.OnceFunc(func() {
		cancel()
		callers.Wait()
		for i := range counts {
			wantValue(t, cl, prefix+strconv.Itoa(i), strconv.FormatInt(counts[i].Load(), 10))
		}
	})
}

// TestRollingRestart checks that planned changes of leader fail no call and repeat none.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 256 << 10
		c.Start(3)
		progress, stop := counting(t, openClient(t, c.MemcacheAddrs()), "listed")
		defer stop()

		// A client with one address gets through transfers, if not through a restart of its node.
		relayed, stopRelayed := counting(t, openClient(t, c.Follower().Config.Weensy[0]), "relayed")
		defer stopRelayed()
		for range 2 {
			transferLeadership(t, c)
			progress()
			relayed()
		}
		stopRelayed()

		for _, next := range []func() *clustertest.Member{c.Leader, c.Follower, c.Leader} {
			m := next()
			m.Stop()
			progress()
			m.Start()
			c.AwaitVoters(3)
		}
	})
}

// TestLeasesAcrossFailover holds a lock, an election and a message, and has waiters for each,
// through a transfer and through the loss of the leader.
func TestLeasesAcrossFailover(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 256 << 10
		c.Start(3)
		ctx, cancel := context.WithCancel(t.Context())
		cl := openClient(t, c.MemcacheAddrs())
		mutex, election, box := cl.Mutex("m"), cl.Election("e"), cl.Mailbox("b")
		mutex.TTL, election.TTL, box.Lease = longWait, longWait, longWait
		held, err := mutex.Lock(ctx)
		must(t, err)
		elected, err := election.Campaign(ctx, []byte("first"))
		must(t, err)
		must(t, box.Send(ctx, []byte("first")))
		message, err := box.Take(ctx)
		must(t, err)

		var waiters sync.WaitGroup
		defer waiters.Wait()
		defer cancel()
		var released atomic.Bool
		after := func(first *client.Grant, wait func() (*client.Grant, error)) {
			waiters.Go(func() {
				if next, err := wait(); err != nil || !released.Load() || next.Fence() <= first.Fence() {
					t.Errorf("a waiter got %v, %v; released: %v", next, err, released.Load())
				}
			})
		}
		after(held, func() (*client.Grant, error) { return cl.Mutex("m").Lock(ctx) })
		after(elected, func() (*client.Grant, error) { return cl.Election("e").Campaign(ctx, nil) })
		waiters.Go(func() {
			if next, err := box.Take(ctx); err != nil || string(next.Body) != "second" {
				t.Errorf("the waiting Take got %v, %v", next, err)
			}
		})
		waiting := func() bool {
			return strings.HasSuffix(tellAt(t, c.Leader().Config.Memcache[0], "locks m\r\n"), " 1")
		}
		testutil.Eventually(t, "a waiter", waiting)
		transferLeadership(t, c)
		testutil.Eventually(t, "a waiter after the transfer", waiting)

		// Without its followers the leader is deposed, and there is none until they return.
		leader := c.Leader()
		for _, m := range c.Members {
			if m != leader {
				m.Stop()
			}
		}
		testutil.Eventually(t, "no leader", func() bool { return leader.Status().Role != "leader" })
		for _, m := range c.Members {
			if m != leader {
				m.Start()
			}
		}

		must(t, cl.Update(ctx, nil, func(tx *client.Tx) error {
			tx.Fenced(held)
			tx.Fenced(elected)
			return nil
		}))
		released.Store(true)
		must(t, errors.Join(held.Unlock(ctx), election.Resign(ctx), message.Ack(ctx), box.Send(ctx, []byte("second"))))
		waiters.Wait()
	})
}
