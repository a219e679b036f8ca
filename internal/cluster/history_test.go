package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"syscall"
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/backend/watch"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// watchedKeys returns the keys that are stored after a position, up to the key "end".
func watchedKeys(t *testing.T, watch func(context.Context, string, ...client.WatchOption) iter.Seq2[client.Event, error], after uint64) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), virtualLimit)
	defer cancel()
	var keys []string
	for event, err := range watch(ctx, "", client.After(after)) {
		if err != nil {
			return "", err
		}
		for _, c := range event.Changes {
			if c.Item.Key == "end" {
				return strings.Join(keys, " "), nil
			}
			keys = append(keys, c.Item.Key)
		}
	}
	return "", errors.New("the watch has ended without an error")
}

func positionOf(t *testing.T, c *client.Client) uint64 {
	t.Helper()
	position, err := c.Position(t.Context())
	check(t, err)
	return position
}

func TestWatchResumesOnEveryReplica(t *testing.T) {
	simulate(t, func(t *testing.T, cl *clustertest.Cluster) {
		cl.Start(3)
		c := dial(t, cl.MemcacheAddrs())
		var positions []uint64
		var keys []string
		for i := range 12 {
			positions, keys = append(positions, positionOf(t, c)), append(keys, fmt.Sprint("k", i))
			set(t, c, keys[i], "v")
			if i%4 == 3 {
				m := cl.Members[(i/4+1)%3]
				lead(t, m)
				converse(t, m.Config.Memcache[0], lines("snapshot\n"))
			}
		}
		converse(t, cl.Leader().Config.Memcache[0], lines("begin\nset p 0 0 1\np\nprepare t\n"))
		positions, keys = append(positions, positionOf(t, c)), append(keys, "p")
		converse(t, cl.Leader().Config.Memcache[0], lines("commit t\n"))
		set(t, c, "end", "v")
		restarted := cl.Follower()
		restarted.Stop()
		restarted.Start() // it now reads its entries from disk
		for _, m := range cl.Members {
			lead(t, m)
			reader := dialMember(t, m)
			for i, position := range positions {
				if got, err := watchedKeys(t, reader.Watch, position); got != strings.Join(keys[i:], " ") {
					t.Fatalf("after %d: %q (%v), want %q", position, got, err, keys[i:])
				}
			}
		}
	})
}

func TestWatchAfterInit(t *testing.T) {
	simulate(t, func(t *testing.T, cl *clustertest.Cluster) {
		cl.LogLimit = 0 // it also limits what a snapshot retains
		m := cl.Add()
		m.Config.Memory = 16 << 20
		stop := m.StartSingle()
		db := dialMember(t, m)
		set(t, db, "a", "")
		set(t, db, "b", "")
		single := positionOf(t, db)
		stop()
		m.Init()
		m.Start()
		c := dialMember(t, m)
		first := positionOf(t, c)
		set(t, c, "c", "v")
		set(t, c, "end", "v")
		for _, position := range []uint64{single, first} {
			if got, err := watchedKeys(t, c.Watch, position); got != "c" {
				t.Errorf("after %d: %q (%v)", position, got, err)
			}
		}
		if _, err := watchedKeys(t, c.Watch, single-1); !errors.Is(err, client.ErrCompacted) {
			t.Errorf("a position from before the cluster: %v", err)
		}
		for range 3 { // more than a snapshot retains
			set(t, c, "large", strings.Repeat("v", 1000<<10))
		}
		converse(t, m.Config.Memcache[0], lines("snapshot\n"))
		if _, err := watchedKeys(t, c.Watch, first); !errors.Is(err, client.ErrCompacted) {
			t.Errorf("a compacted position: %v", err)
		}
	})
}

func TestWatchResumesOnALeaderThatBeganFromASnapshot(t *testing.T) {
	simulate(t, func(t *testing.T, cl *clustertest.Cluster) {
		cl.LogLimit = 0 // it also limits what a snapshot retains
		cl.Adjust = func(c *weensydb.Config) { c.MaxItemSize = 2 << 20 }
		first := cl.Start(1).Leader()
		c := dialMember(t, first)
		converse(t, first.Config.Memcache[0], lines("begin\nset p 0 0 1\np\nprepare t\n"))
		position := positionOf(t, c)
		set(t, c, "a", "v")
		set(t, c, "large", strings.Repeat("v", 1200<<10)) // more than one call carries
		converse(t, first.Config.Memcache[0], lines("commit t\n"))
		cl.Add().Start()
		cl.Add().Start()
		cl.AwaitVoters(3)
		heir := cl.Members[2]
		c = dialMember(t, heir)
		set(t, c, "end", "")
		lead(t, heir)
		if got, err := watchedKeys(t, c.Watch, position); got != "a large p" {
			t.Errorf("%q (%v)", got, err)
		}
	})
}

// Any other error would tell an archiver that the records are lost, although other nodes have them.
func TestFailedReadOfTheHistoryIsAStop(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.Start(1).Leader()
		fill(m, "k", 10, 0)
		m.Kill()
		m.Start() // which empties its cache of entries
		c.Leader()
		m.SetDiskFault(func(op, _ string) error {
			if op == "read" {
				return syscall.EIO
			}
			return nil
		})
		if err := m.ReadHistory(); !errors.Is(err, watch.ErrStopped) {
			t.Errorf("got %v", err)
		}
		m.Kill()
	})
}

func TestHistoryCatchesMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a failed disk is a gap", Test: "TestFailedReadOfTheHistoryIsAStop", File: "history.go",
		Old: "n.storage.Err() != nil", New: "n.storage.Err() != nil && !active",
	}})
}
