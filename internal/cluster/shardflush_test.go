package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// A keyCopy follows the keys with a prefix, from an empty database.
type keyCopy struct {
	mu      sync.Mutex
	keys    map[string]bool
	flushes int
	err     error // that has ended the watch
}

func copyKeys(t *testing.T, m *clustertest.Member, prefix string) *keyCopy {
	c, cl := &keyCopy{keys: map[string]bool{}}, dialMember(t, m)
	started, begin := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for event, err := range cl.Watch(t.Context(), prefix) {
			begin()
			c.apply(event, err)
		}
	})
	<-started.Done()
	return c
}

func (c *keyCopy) apply(event client.Event, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = err
	for _, change := range event.Changes {
		if change.Kind == client.Flushed {
			c.flushes++
			clear(c.keys)
		} else {
			c.keys[change.Item.Key] = true
		}
	}
}

// await waits until the copy has seen one flush, and has exactly the given keys.
func (c *keyCopy) await(t *testing.T, keys ...string) {
	t.Helper()
	want := map[string]bool{}
	for _, key := range keys {
		want[key] = true
	}
	testutil.Retry(t, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !maps.Equal(c.keys, want) || c.flushes != 1 {
			return fmt.Errorf("the watcher has %v after %d flushes (%v), want %v after 1", c.keys, c.flushes, c.err, keys)
		}
		return nil
	})
}

func (c *keyCopy) awaitCompacted(t *testing.T) {
	t.Helper()
	testutil.Eventually(t, "the watcher is told to list again", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return errors.Is(c.err, client.ErrCompacted)
	})
}

func setKeys(t *testing.T, m *clustertest.Member, keys ...string) {
	t.Helper()
	for _, key := range keys {
		wantReplies(t, m, nil, "set "+key+" 0 0 1\nx\n", "STORED\n")
	}
}

// wantKeys checks which of the keys exist.
func wantKeys(t *testing.T, m *clustertest.Member, exist bool, keys ...string) {
	t.Helper()
	for _, key := range keys {
		wantReplies(t, m, nil, "mg "+key+"\n", map[bool]string{true: "HD\n", false: "EN\n"}[exist])
	}
}

func awaitFlushEnded(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	testutil.Eventually(t, "the catalog has no delayed flush", func() bool { return c.Leader().Catalog().FlushDue == 0 })
}

func TestDelayedFlushKeepsLaterWrites(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for name, disturb := range map[string]func(t *testing.T, c *clustertest.Cluster) (end func()){
		"healthy": func(*testing.T, *clustertest.Cluster) func() { return func() {} },
		"shard 2 is down": func(_ *testing.T, c *clustertest.Cluster) func() {
			c.Members[2].PowerOff()
			return c.Members[2].Start
		},
		"shard 0 is down": func(_ *testing.T, c *clustertest.Cluster) func() {
			c.Members[0].PowerOff()
			return c.Members[0].Start
		},
		"a slow clock": func(_ *testing.T, c *clustertest.Cluster) func() {
			c.Members[2].SetSkew(-1500 * time.Millisecond)
			return func() {}
		},
		"a prepared transaction": func(t *testing.T, c *clustertest.Cluster) func() {
			m, key := c.Members[0], c.KeyOn(1, "held")
			wantReplies(t, m, nil, "begin\nset "+key+" 0 0 1\nx\nprepare t\n", "OK\nQUEUED\nSTORED\nPREPARED\n")
			return func() { wantReplies(t, m, nil, "abort t\n", "OK\n") }
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				c.StartSharded(3, 1)
				m := c.Members[1]
				earlier, later := keyPerShard(c, "earlier"), c.KeyOn(1, "later")
				all, one := copyKeys(t, m, ""), copyKeys(t, m, "{"+later+"}")
				wantReplies(t, m, nil, "flush_all 3\n", "OK\n")
				deadline := time.Now().Add(3 * time.Second)
				setKeys(t, m, earlier...)
				end := disturb(t, c)
				time.Sleep(time.Until(deadline))

				wantKeys(t, m, false, earlier[1])
				setKeys(t, m, later, "{"+later+"}")
				one.await(t, "{"+later+"}")
				time.Sleep(8 * time.Second)
				end()
				c.AwaitBalance()
				awaitFlushEnded(t, c)
				wantKeys(t, m, false, earlier...)
				wantKeys(t, m, true, later)
				all.await(t, later, "{"+later+"}")
			})
		})
	}
}

// While the clocks disagree on a delayed flush, a move or a backup must not mix the shards' states.
func TestMovesAndBackupsWaitForAnUnevenFlush(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.TrustAnyClock = true
		c.StartSharded(2, 1)
		coordinator, early := c.Members[0], c.Members[1]
		earlier, later := keyPerShard(c, "earlier"), c.KeyOn(1, "later")
		setKeys(t, coordinator, earlier...)
		wantReplies(t, coordinator, nil, "flush_all 4\n", "OK\n")
		early.SetSkew(4 * time.Second)
		setKeys(t, coordinator, later)
		begunInside := copyKeys(t, coordinator, "")
		check(t, coordinator.Admin().RemoveShard(t.Context(), 1))
		time.Sleep(2 * time.Second)
		wantKeys(t, coordinator, true, earlier[0])

		header, body := beginReply(t, coordinator, "backup")
		items, err := readBackedUp(header, body)
		if err != nil || !maps.Equal(items, map[string]string{later: "x"}) {
			t.Errorf("the backup has %v (%v)", items, err)
		}
		begunInside.awaitCompacted(t)
		wantUnlisted(t, awaitFailure(t, early))
		wantKeys(t, coordinator, false, earlier...)
		wantKeys(t, coordinator, true, later)
	})
}

func TestDelayedFlushIsInherited(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.Start(1).Leader()
		wantReplies(t, m, nil, "flush_all 20\n", "OK\n")
		copies := []*keyCopy{copyKeys(t, m, ""), copyKeys(t, m, "{a}"), copyKeys(t, m, "{b}"), copyKeys(t, m, "{c}")}
		setKeys(t, m, "{a}", "{b}", "{c}")
		c.EnableShards()
		c.AddShard(1, 1)
		c.AwaitBalance()
		keys := keyPerShard(c, "k")
		setKeys(t, m, keys...)
		awaitFlushEnded(t, c)
		wantKeys(t, m, false, keys...)
		for _, w := range copies {
			w.await(t)
		}

		step(t, "a later flush replaces it", func() {
			setKeys(t, m, keys...)
			wantReplies(t, m, nil, "flush_all 2\nflush_all 6\n", "OK\nOK\n")
			time.Sleep(4 * time.Second)
			wantKeys(t, m, true, keys...)
			wantReplies(t, m, nil, "flush_all\n", "OK\n")
			setKeys(t, m, keys...)
			time.Sleep(4 * time.Second)
			wantKeys(t, m, true, keys...)
		})
	})
}

func TestWatchAcrossAnUnevenFlushListsAgain(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.TrustAnyClock = true
		first := c.StartSharded(2, 1).Leader()
		before := positionOf(t, dialMember(t, first))
		wantReplies(t, first, nil, "flush_all 4\n", "OK\n")
		c.Members[1].SetSkew(4 * time.Second)
		setKeys(t, first, c.KeyOn(1, "later"))
		copyKeys(t, first, "").awaitCompacted(t)
		awaitFlushEnded(t, c)
		wantNoResume(t, first, before)
	})
}

// wantNoResume checks that a watch cannot resume after a position.
func wantNoResume(t *testing.T, m *clustertest.Member, position uint64) {
	t.Helper()
	for _, prefix := range []string{"k", "{a}"} {
		request := strings.TrimSpace(string(wire.Memcache.AppendWatch(nil, prefix, false, &position)))
		if got, _ := beginReply(t, m, request); got != wire.ErrCompacted {
			t.Errorf("%s: %s", request, got)
		}
	}
}

// keepOldCopy copies the disk of m. It returns a function that recovers m from that copy.
func keepOldCopy(t *testing.T, c *clustertest.Cluster, m *clustertest.Member) (recoverOld func()) {
	old := c.Add()
	m.Stop()
	old.CopyDisk(m)
	m.Start()
	awaitReady(t, m)
	return func() {
		m.PowerOff()
		m.CopyDisk(old)
		_, err := storage.Recover(m.StorageOptions(), "")
		check(t, err)
	}
}

func TestRecoveredShardFollowsTheCatalogsFlush(t *testing.T) {
	testutil.SoakOnly(t) // see TestRecoveryOfShards
	t.Parallel()
	for _, test := range []struct {
		name, known, missed string
		survives            bool
	}{
		{"it has missed the flush", "verbosity 0", "flush_all 2", false},
		{"it has missed the deadline", "flush_all 8", "verbosity 0", false},
		{"it has missed a postponement", "flush_all 8", "flush_all 1000", true},
	} {
		t.Run(test.name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				first := c.StartSharded(2, 1).Leader()
				keys := keyPerShard(c, "k")
				setKeys(t, first, keys...)
				wantReplies(t, first, nil, test.known+"\n", "OK\n")
				recoverOld := keepOldCopy(t, c, c.Members[1])
				wantReplies(t, first, nil, test.missed+"\n", "OK\n")
				time.Sleep(10 * time.Second)
				recoverOld()
				c.Members[1].Start()
				c.AwaitBalance()
				wantKeys(t, first, test.survives, keys...)
			})
		})
	}
}

// A shard that fails at any time during a postponement must agree with the reply.
func TestPostponedFlushIsNotPerformed(t *testing.T) {
	t.Parallel()
	interval := testutil.Pick(200*time.Millisecond, 50*time.Millisecond)
	for delay := time.Duration(0); delay < 500*time.Millisecond; delay += interval {
		t.Run(delay.String(), func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				first := c.StartSharded(2, 1).Leader()
				keys := keyPerShard(c, "k")
				setKeys(t, first, keys...)
				wantReplies(t, first, nil, "flush_all 5\n", "OK\n")
				first.SetSyncTime(100 * time.Millisecond)
				reply := make(chan string, 1)
				go func() { reply <- replyOf(first, "flush_all 1000\n") }()
				time.Sleep(delay)
				c.Members[1].PowerOff()
				time.Sleep(6 * time.Second)
				postponed := <-reply == "OK\r\n"
				c.Members[1].Start()
				c.AwaitBalance()
				wantKeys(t, first, postponed, keys...)
			})
		})
	}
}

func TestImmediateFlushFollowsAnUnevenOne(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.TrustAnyClock = true
		first := c.StartSharded(2, 1).Leader()
		keys := keyPerShard(c, "k")
		wantReplies(t, first, nil, "flush_all 60\n", "OK\n")
		c.Members[1].SetSkew(time.Minute)
		setKeys(t, first, keys...)
		recoverOld := keepOldCopy(t, c, c.Members[1])
		before := positionOf(t, dialMember(t, first))
		wantReplies(t, first, nil, "flush_all\n", "OK\n")
		wantKeys(t, first, false, keys...)
		wantNoResume(t, first, before-1)
		recoverOld()
		c.Members[1].Start()
		c.AwaitBalance()
		wantKeys(t, first, false, keys...)
	})
}
