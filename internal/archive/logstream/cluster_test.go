package logstream_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"weensydb/internal/archive/logstream"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func addrOf(m *clustertest.Member) string { return m.Config.Memcache[0] }

func simulate(t *testing.T, test func(t *testing.T, c *clustertest.Cluster)) {
	t.Parallel()
	clustertest.Simulate(t, test)
}

func TestStreamOfAFollowerOutlastsFailovers(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		addr := addrOf(c.Follower())
		r, w := follow(t, addr), newWriter(t, addr)
		finish := r.keepReading()
		w.setMany("before", 20, 100)
		w.set("largest", 1<<20-len("largest"))
		old := c.Leader()
		old.Kill()
		c.Leader()
		w.setMany("after", 20, 100)
		finish(addr)

		old.Start()
		c.AwaitVoters(3)
		w.setMany("unread", 20, 100)
		testutil.Must(t, r.resume(addrOf(old)))
		r.catchUp(addr)
		r.wantOnce(w.keys)
	})
}

func TestStreamOutlastsChangesOfShards(t *testing.T) {
	testutil.SoakOnly(t) // see TestStreamOfShards
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		addr := addrOf(c.Start(1).Leader())
		r, w, operator := follow(t, addr), newWriter(t, addr), newWriter(t, addr)
		late := follow(t, addr)
		finish, stop := r.keepReading(), w.keepWriting("k", 2000)
		c.EnableShards()
		c.AddShard(1, 1)
		c.AddShard(2, 1)
		c.AwaitBalance()
		operator.ask("flush_all 1", 1, "OK")
		testutil.Eventually(t, "the delayed flush ends", func() bool { return c.Leader().Catalog().Flushes > 0 })
		testutil.Must(t, late.resume(addrOf(c.LeaderOf(2))))
		late.catchUp(addr)
		c.RemoveShard(1)
		c.AwaitBalance()
		stop()
		finish(addr)
		r.wantOnce(w.keys)
		for _, r := range []*reader{r, late} {
			if flushes := r.shardsWith(store.FlushIt); flushes[0] != 1 || flushes[1] != 1 || flushes[2] != 1 {
				t.Errorf("got the flushes %v, want one of each shard", flushes)
			}
		}
		wantError(t, late.resume(addr), logstream.ErrGap, "shard 1 was removed")
	})
}

func TestStreamOfShards(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 3)
		addr := addrOf(c.FollowerOf(0))
		r, w := follow(t, addr), newWriter(t, addr)
		for i := range 4 { // at equal positions, since the shards were raised to one
			w.set(c.KeyOn(i%2, fmt.Sprint("large", i)), 1000_000)
		}
		a, b := c.KeyOn(0, "a"), c.KeyOn(1, "b")
		w.ask(fmt.Sprintf("begin\r\nset %s 0 0 1\r\nx\r\nset %s 0 0 1\r\ny\r\ncommit", a, b), 4, "")
		r.catchUp(addr)
		r.wantOnce(append(w.keys, a, b))
		if r.shardsWith(store.Promise)[1] != 1 || r.shardsWith(store.Committed)[1] != 1 || r.shardsWith(store.Annotate)[0] == 0 {
			t.Error("the transaction lacks its promise, its decision or its commit")
		}

		finish := r.keepReading()
		c.LeaderOf(1).Kill()
		c.LeaderOf(1)
		w = newWriter(t, addr)
		w.setMany("after", 20, 10)
		finish(addr)
		r.wantOnce(w.keys)

		w.set(c.KeyOn(1, "busy"), 10)
		goal := statusOf(t, addr).Position
		began := time.Now()
		for r.cursor.Position < goal {
			testutil.Must(t, r.next())
		}
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("the stream has reached the status after %v of virtual time", took)
		}
	})
}

func TestStatusHasTheLowestClock(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 1)
		for ahead := range 2 {
			c.LeaderOf(ahead).SetSkew(time.Second)
			c.LeaderOf(1 - ahead).SetSkew(0)
			time.Sleep(2 * time.Second) // until no clock goes back
			status := statusOf(t, addrOf(c.LeaderOf(ahead)))
			if lag := time.Since(time.UnixMilli(status.Clock)); lag < 0 || lag > 500*time.Millisecond {
				t.Errorf("with shard %d ahead, the clock is %v behind", ahead, lag)
			}
		}
	})
}

func TestUnavailableShardIsNoGap(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		addr, other := addrOf(c.StartSharded(2, 1).Leader()), c.LeaderOf(1)
		r, w := follow(t, addr), newWriter(t, addr)
		other.Kill()
		w.set(c.KeyOn(0, "k"), 10)
		var err error
		for err == nil {
			err = r.next()
		}
		if errors.Is(err, logstream.ErrGap) || errors.Is(err, logstream.ErrRefused) || len(r.puts) > 0 {
			t.Fatalf("got %d writes and the error %v", len(r.puts), err)
		}
		other.Start()
		c.AwaitBalance()
		testutil.Must(t, r.resume(addr))
		r.catchUp(addr)
		r.wantOnce(w.keys)
	})
}

func TestOlderCopyOfShardsIsAGap(t *testing.T) {
	testutil.SoakOnly(t)
	for _, test := range []struct {
		shards   int
		replaced []int
	}{{1, []int{0}}, {2, []int{0}}, {2, []int{1}}, {2, []int{0, 1}}} {
		for _, writes := range []int{0, 60} {
			t.Run(fmt.Sprint(test, writes), func(t *testing.T) {
				simulate(t, func(t *testing.T, c *clustertest.Cluster) {
					testOlderCopy(t, c, test.shards, test.replaced, writes)
				})
			})
		}
	}
}

func testOlderCopy(t *testing.T, c *clustertest.Cluster, shards int, replaced []int, writes int) {
	if shards == 1 {
		c.Start(1)
	} else {
		c.StartSharded(shards, 1)
	}
	members, copies := c.Members, map[int]*clustertest.Member{}
	addr := addrOf(members[0])
	restart := func(whileStopped func(id int)) {
		for _, id := range replaced {
			members[id].Stop()
			whileStopped(id)
		}
		for _, id := range replaced {
			members[id].Start()
		}
		c.AwaitVoters(shards)
	}
	restart(func(id int) {
		copies[id] = c.Add()
		copies[id].CopyDisk(members[id])
	})
	r := follow(t, addr)
	newWriter(t, addr).setMany("lost", 20, 10)
	r.catchUp(addr)
	r.socket.Close()
	restart(func(id int) { members[id].CopyDisk(copies[id]) })
	newWriter(t, addr).setMany("other", writes, 10)
	wantError(t, r.resume(addr), logstream.ErrGap, "older copy")
}

func TestBackupOfShardsHasAnExactPosition(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		addr := addrOf(c.StartSharded(2, 1).LeaderOf(1))
		start := follow(t, addr) // it reads only at the end: a stream would raise the shards
		start.socket.Close()
		w, other := newWriter(t, addr), newWriter(t, addr)
		for i := range 50 {
			w.set(c.KeyOn(1, fmt.Sprint("ahead", i, ":")), 10)
		}
		stop := other.keepWriting("k", 10)
		position, body, err := connect(t, addr).Backup()
		testutil.Must(t, err)
		backup, err := io.ReadAll(body)
		testutil.Must(t, err)
		w.setMany("after", 20, 10)
		stop()

		r := start
		testutil.Must(t, r.resume(addr))
		r.catchUp(addr)
		r.wantOnce(slices.Concat(w.keys, other.keys))
		inBackup := keysOf(t, backup, position)
		for key, puts := range r.puts {
			if at := puts[0].position; inBackup[key] != (at <= position) {
				t.Errorf("%s was stored at %d; in the backup at %d: %t", key, at, position, inBackup[key])
			}
		}
		i := slices.IndexFunc(r.records, func(r record) bool { return r.position > position })
		first := r.records[i]
		catalog, err := shard.ParseCatalog(first.Effects[0].AppendValue(nil))
		if err != nil || first.shard != 0 || catalog.Owners != c.Leader().Catalog().Owners {
			t.Errorf("the first record after the backup is not shard 0's catalog with its owners: %v", err)
		}
	})
}

func keysOf(t *testing.T, backup []byte, position uint64) map[string]bool {
	keys := map[string]bool{}
	info, _, err := wal.ReadSnapshot(bytes.NewReader(backup), "backup", 1, func(block []byte) error {
		return store.Items(block, func(_ uint64, data []byte) error {
			r, err := store.ParseRecord(data)
			if err == nil {
				keys[string(r.Effects[0].Key)] = true
			}
			return err
		})
	})
	if err != nil || info.Position != position {
		t.Fatalf("the backup at %d has the position %d and the error %v", position, info.Position, err)
	}
	return keys
}
