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
	"weensydb/internal/testutil/clustertest"
)

// transferLeadership moves leadership to another node.
func transferLeadership(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	_, err := c.Leader().Admin().Transfer(t.Context(), 0)
	must(t, err)
}

// waysToIncrement returns functions that add 1 to a key, each with another feature.
func waysToIncrement(ctx context.Context, cl *client.Client) map[string]func(key string) error {
	next := func(item client.Item) []byte {
		n, _ := strconv.Atoi(string(item.Value)) // the final sum shows a bad value
		return []byte(strconv.Itoa(n + 1))
	}
	add := func(key string) func(*client.Tx) error {
		return func(tx *client.Tx) error {
			item, err := tx.Get(key)
			return errors.Join(err, tx.Set(key, next(item)))
		}
	}
	increment := func(key string) error { _, err := cl.Increment(ctx, key, 1); return err }
	mailed := func(finish func(key string, m *client.Message) error) func(string) error {
		return func(key string) error {
			if err := cl.Mailbox(key).Send(ctx, nil); err != nil {
				return err
			}
			m, err := cl.Mailbox(key).TryTake(ctx)
			if err != nil {
				return err
			}
			return finish(key, m)
		}
	}
	var names atomic.Int64
	return map[string]func(key string) error{
		"incremented": increment,
		"updated":     func(key string) error { return cl.Update(ctx, []string{key}, add(key)) },
		"prepared": func(key string) error {
			name := fmt.Sprint(key, names.Add(1))
			err := cl.Prepare(ctx, name, []string{key}, add(key))
			_, listed := cl.Prepared(ctx)
			return errors.Join(err, listed, cl.CommitPrepared(ctx, name))
		},
		"locked": func(key string) error {
			grant, err := cl.Mutex(key).Lock(ctx)
			if err != nil {
				return err
			}
			item, err := cl.Get(ctx, key)
			values, others := numbered(key+"-", 20)
			values[key] = next(item)
			return errors.Join(err, cl.SetMulti(ctx, values), cl.DeleteMulti(ctx, others...), grant.Unlock(ctx))
		},
		"acked": mailed(func(key string, m *client.Message) error { return errors.Join(increment(key), m.Ack(ctx)) }),
		"acked-in-update": mailed(func(key string, m *client.Message) error {
			return cl.Update(ctx, []string{key}, func(tx *client.Tx) error {
				tx.Ack(m)
				return add(key)(tx)
			})
		}),
	}
}

// counting runs two callers for each way to increment, with a mean pause between their calls, and
// fails the test on any error. progress waits for another call in each way. stop checks the sums.
func counting(t *testing.T, cl *client.Client, prefix string, pause time.Duration) (progress, stop func()) {
	const callersPerKey = 2
	running, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	counts := map[string]*atomic.Int64{}
	for way, increment := range waysToIncrement(t.Context(), cl) {
		key, count := prefix+"-"+way, new(atomic.Int64)
		counts[key] = count
		must(t, cl.Set(running, key, []byte("0")))
		for range callersPerKey {
			callers.Go(func() {
				for ; running.Err() == nil; time.Sleep(testutil.N(2 * pause)) {
					if err := increment(key); err != nil {
						t.Errorf("%s: %v", key, err)
						cancel()
					}
					count.Add(1)
				}
			})
		}
	}
	progress = func() {
		for _, count := range counts {
			before := count.Load()
			testutil.Eventually(t, "another call", func() bool { return count.Load() > before+callersPerKey || running.Err() != nil })
		}
	}
	return progress, sync.OnceFunc(func() {
		cancel()
		callers.Wait()
		for key, count := range counts {
			wantValue(t, cl, key, fmt.Sprint(count.Load()))
		}
	})
}

// busyPause is the pause of counting that keeps calls in flight. With -short, which the scripts use under
// the race detector, it is longer.
func busyPause() time.Duration {
	return time.Duration(testutil.Size(50, 10, 10)) * time.Millisecond
}

// TestRollingRestart checks that planned changes of leader fail no call and repeat none.
func TestRollingRestart(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 256 << 10
		c.Start(3)
		progress, stop := counting(t, openClient(t, c.MemcacheAddrs()), "listed", busyPause())
		defer stop()

		// A client with one address gets through transfers, if not through a restart of its node.
		relayed, stopRelayed := counting(t, openClient(t, c.Follower().Config.Weensy[0]), "relayed", busyPause())
		defer stopRelayed()
		for range 2 {
			transferLeadership(t, c)
			progress()
			relayed()
		}
		stopRelayed()

		restart := func(m *clustertest.Member) {
			m.Stop()
			progress()
			m.Start()
			c.AwaitVoters(3)
			progress()
		}
		leader := c.Leader()
		for _, m := range c.Members {
			if m != leader {
				restart(m)
			}
		}
		restart(leader)
		restart(c.Leader()) // its successor
	})
}

// While a follower is down, other nodes run at its address.
func TestImpostorsFailNoCall(t *testing.T) {
	testutil.SoakOnly(t) // see TestHostile
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 256 << 10
		leader, follower := c.Start(3).Leader(), c.Follower()
		term, id := leader.Status().Term, follower.Status().ID
		wantReason := func(text string) {
			time.Sleep(2 * c.ElectionTimeout)
			status := leader.Survey(t.Context())
			if reason := status.Nodes[id-1].Error; !strings.Contains(reason, text) {
				t.Errorf("the follower is reported as %q, want %q", reason, text)
			}
		}
		progress, stop := counting(t, openClient(t, c.MemcacheAddrs()), "n", 200*time.Millisecond)
		defer stop()
		follower.Stop()
		other := c.NewCluster(t)
		stranger := other.Add()
		stranger.MoveTo(follower.Host)
		stranger.Config.Weensy, stranger.Config.Memcache = nil, nil
		stranger.Init()
		must(t, stranger.TryStart(c.Key))
		wantReason("belongs to cluster")
		stranger.Stop()

		must(t, follower.TryStart(other.Key))
		wantReason("wrong cluster key")
		follower.Stop()
		follower.Start()
		c.AwaitVoters(3)
		progress()
		if s := leader.Status(); s.Leader != s.ID || s.Term != term {
			t.Errorf("it led in term %d, and now its status is %+v", term, s)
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
		mutex.TTL, election.TTL, box.Lease = time.Hour, time.Hour, time.Hour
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
