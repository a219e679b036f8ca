package simulated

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

// connectToAll returns a Go client that knows every member.
func connectToAll(t *testing.T, c *clustertest.Cluster) *client.Client {
	t.Helper()
	db, err := client.Open(client.Config{Addr: c.MemcacheAddrs(), Conns: 2, Timeout: testutil.Timeout})
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

// keepSucceeding repeats steps in the background until stop is called. No step may fail.
func keepSucceeding(t *testing.T, pause time.Duration, steps ...func() error) (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	for _, do := range steps {
		running.Go(func() {
			for !stopped.Load() {
				if err := do(); err != nil {
					t.Error(err)
					return
				}
				time.Sleep(testutil.N(2 * pause))
			}
		})
	}
	return func() {
		stopped.Store(true)
		running.Wait()
	}
}

// waysToIncrement returns functions that add 1 to a key, each with another feature.
func waysToIncrement(ctx context.Context, db *client.Client) map[string]func(key string) error {
	add := func(tx *client.Tx, key string) error {
		item, err := tx.Get(key)
		n, _ := strconv.Atoi(string(item.Value)) // the final sum shows a bad value
		return errors.Join(err, tx.Set(key, fmt.Append(nil, n+1)))
	}
	var names atomic.Int64
	return map[string]func(key string) error{
		"incremented": func(key string) error {
			_, err := db.Increment(ctx, key, 1)
			return err
		},
		"updated": func(key string) error {
			return db.Update(ctx, []string{key}, func(tx *client.Tx) error { return add(tx, key) })
		},
		"prepared": func(key string) error {
			name := fmt.Sprint("tx", names.Add(1))
			if err := db.Prepare(ctx, name, []string{key}, func(tx *client.Tx) error { return add(tx, key) }); err != nil {
				return err
			}
			return db.CommitPrepared(ctx, name)
		},
		"locked": func(key string) error {
			g, err := db.Mutex(key).Lock(ctx)
			if err != nil {
				return err
			}
			item, err := db.Get(ctx, key)
			n, _ := strconv.Atoi(string(item.Value))
			return errors.Join(err, db.Set(ctx, key, fmt.Append(nil, n+1)), g.Unlock(ctx))
		},
		"mailed": func(key string) error {
			if err := db.Mailbox(key).Send(ctx, nil); err != nil {
				return err
			}
			m, err := db.Mailbox(key).TryTake(ctx)
			if err != nil {
				return err
			}
			return db.Update(ctx, []string{key}, func(tx *client.Tx) error {
				tx.Ack(m)
				return add(tx, key)
			})
		},
	}
}

// withoutFailedCalls runs events while a Go client counts. Every call must take effect exactly once.
func withoutFailedCalls(t *testing.T, c *clustertest.Cluster, pause time.Duration, events func()) {
	db, ctx := connectToAll(t, c), t.Context()
	added := map[string]*atomic.Int64{}
	var steps []func() error
	for key, increment := range waysToIncrement(ctx, db) {
		must(t, db.Set(ctx, key, []byte("0")))
		added[key] = new(atomic.Int64)
		count := func() error {
			added[key].Add(1)
			return increment(key)
		}
		steps = append(steps, count, count)
	}
	stop := keepSucceeding(t, pause, steps...)
	defer stop()
	events()
	stop()
	for key, n := range added {
		item, err := db.Get(ctx, key)
		if err != nil || string(item.Value) != fmt.Sprint(n.Load()) {
			t.Errorf("%s is %q (%v) after %d increments", key, item.Value, err, n.Load())
		}
	}
}

func TestRollingRestartFailsNoCall(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 256 << 10
		restart := func(m *clustertest.Member) {
			time.Sleep(50 * time.Millisecond)
			m.Stop()
			m.Start()
			c.AwaitVoters(3)
		}
		withoutFailedCalls(t, c.Start(3), 10*time.Millisecond, func() {
			leader := c.Leader()
			for _, m := range c.Members {
				if m != leader {
					restart(m)
				}
			}
			restart(leader)
			restart(c.Leader()) // its successor
		})
	})
}

// While a follower is down, other nodes run at its address.
func TestImpostorsFailNoCall(t *testing.T) {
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
		withoutFailedCalls(t, c, 200*time.Millisecond, func() {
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
		})
		if s := leader.Status(); s.Leader != s.ID || s.Term != term {
			t.Errorf("it led in term %d, and now its status is %+v", term, s)
		}
	})
}
