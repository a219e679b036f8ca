package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// missAddition starts two shards of one node. It then gives the stopped node of shard 0 a recovered disk from
// before shard 1 was added. The key of shard 1 has changed since.
func missAddition(t *testing.T, c *clustertest.Cluster) (first, second *clustertest.Member, key string) {
	first = c.StartSharded(1, 1).Leader()
	wantReplies(t, first, nil, fillPrefix+"mn\n", "MN\n")
	recoverOld := keepOldCopy(t, c, first)
	second = c.AddShard(1, 1)[0]
	c.AwaitBalance()
	key = c.KeyOn(1, "p")
	wantReplies(t, first, nil, "flush_all\n", "OK\n")
	set(t, dialMember(t, first), key, "new")
	recoverOld()
	return first, second, key
}

// awaitProblem waits until the status says what the coordinator waits for.
func awaitProblem(t *testing.T, m *clustertest.Member, text string) {
	t.Helper()
	testutil.Eventually(t, "the coordinator reports "+text, func() bool {
		_, progress := m.Shards()
		return progress != nil && strings.Contains(progress.Problem, text)
	})
	if warnings := m.Survey(t.Context()).Warnings; !strings.Contains(strings.Join(warnings, "\n"), text) {
		t.Errorf("the warnings are %q", warnings)
	}
}

// replaceFirst makes the stopped first the new shard 0 of the cluster of living.
func replaceFirst(t *testing.T, first, living *clustertest.Member) error {
	catalog, err := living.Admin().Catalog(t.Context())
	check(t, err)
	_, err = storage.Replace(first.StorageOptions(), first.Peer, catalog)
	return err
}

// wantOutage checks that reading a key fails.
func wantOutage(t *testing.T, m *clustertest.Member, key string) {
	t.Helper()
	if got := replyOf(m, "nowait\nmg "+key+" v\n"); !strings.Contains(got, "SERVER_ERROR") {
		t.Errorf("reading %s: %q", key, got)
	}
}

func TestRecoveredCoordinatorFindsAnAddedShard(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for name, start := range map[string]func(t *testing.T, c *clustertest.Cluster, first, second *clustertest.Member, key string){
		"by its calls": func(_ *testing.T, _ *clustertest.Cluster, first, _ *clustertest.Member, _ string) { first.Start() },
		"by --join": func(_ *testing.T, c *clustertest.Cluster, first, second *clustertest.Member, _ string) {
			first.MoveTo(c.Net.NewHost())
			first.Bootstrap, first.Join = 1, []string{second.Peer}
			first.Start()
		},
		"when it is back": func(t *testing.T, _ *clustertest.Cluster, first, second *clustertest.Member, key string) {
			second.PowerOff()
			first.Join = []string{second.Peer}
			first.Start()
			awaitProblem(t, first, second.Peer+", which may belong to a shard")
			wantOutage(t, first, key)
			second.Start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				first, second, key := missAddition(t, c)
				start(t, c, first, second, key)
				if status := c.AwaitBalance(); len(status.Shards) != 2 {
					t.Errorf("the shards are %+v", status.Shards)
				}
				wantValue(t, dialMember(t, first), key, "new")
			})
		})
	}
}

func TestForgottenShardKeepsItsData(t *testing.T) {
	testutil.SoakOnly(t) // see TestRecoveryOfShards
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first, second, key := missAddition(t, c)
		second.PowerOff()
		first.Start()
		c.AwaitBalance()
		wantError(t, startAndFail(t, second, c.Key), "keep its directory, which may hold the only copy")

		own := c.KeyOn(0, "services/")
		setKeys(t, first, own)
		forked := positionOf(t, dialMember(t, first))
		first.Stop()
		second.Start()
		awaitReady(t, second)
		check(t, replaceFirst(t, first, second))
		first.Start()
		c.AwaitBalance()
		wantValue(t, dialMember(t, first), key, "new")
		wantKeys(t, second, true, own)
		if compacted := first.Catalog().Compacted; compacted <= forked {
			t.Errorf("watches resume from %d, and the fork has reached %d", compacted, forked)
		}
	})
}

func TestRecoveredCoordinatorYieldsToALivingOne(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 1)
		first, copied, keys := c.Members[0], c.Add(), keyPerShard(c, "k")
		first.Stop()
		copied.CopyDisk(first)
		first.Start()
		_, err := storage.Recover(copied.StorageOptions(), copied.Peer)
		check(t, err)
		copied.Join = []string{c.Members[1].Peer}
		copied.Start()
		awaitProblem(t, copied, "it still has a leader at "+first.Peer)
		time.Sleep(10 * time.Second)
		setKeys(t, c.Members[1], keys...)
		wantKeys(t, first, true, keys...)
	})
}

func TestAbandonLostShards(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(4, 1)
		ctx := t.Context()
		m, keys := c.Members[1], keyPerShard(c, "k")
		all, one := copyKeys(t, m, ""), copyKeys(t, m, "{"+keys[2]+"}")
		setKeys(t, m, keys...)
		wantReplies(t, m, keys, "begin\nset $1 0 0 1\ny\nset $3 0 0 1\ny\nprepare t\n", "OK\nQUEUED\nQUEUED\nSTORED\nSTORED\nPREPARED\n")
		wantError(t, m.Admin().AbandonShard(ctx, 2), "still has a quorum")
		wantError(t, m.Admin().AbandonShard(ctx, 0), "still has a quorum")

		c.Members[2].PowerOff()
		c.Members[3].PowerOff()
		check(t, m.Admin().AbandonShard(ctx, 2))
		check(t, m.Admin().AbandonShard(ctx, 3))
		check(t, m.Admin().AbandonShard(ctx, 3))
		wantReplies(t, m, nil, "commit t\n", "COMMITTED\n")
		c.AwaitBalance()
		all.awaitCompacted(t)
		one.awaitCompacted(t)
		items, err := readBackedUp(beginReply(t, m, "backup"))
		if err != nil || !maps.Equal(items, map[string]string{keys[0]: "x", keys[1]: "y"}) {
			t.Errorf("the backup has %v (%v)", items, err)
		}
		setKeys(t, m, keys...)

		err = startAndFail(t, c.Members[2], c.Key)
		wantUnlisted(t, err)
		wantError(t, err, "only copy")
		c.AddShard(2, 1)
		c.AwaitBalance()
		wantKeys(t, m, true, keys...)
	})
}

// Shard 0 keeps the items of a move until it has tidied up. They must not return with the slots.
func TestAbandonRevivesNoItem(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.StartSharded(2, 1).Leader()
		key := c.KeyOn(1, "p")
		second := c.Members[1]
		setKeys(t, first, key)
		second.SetExactSyncTime(100 * time.Millisecond)
		check(t, first.Admin().RemoveShard(t.Context(), 1))
		testutil.Eventually(t, "shard 0 has a copy", func() bool { return first.Status().Items == 1 })
		second.PowerOff()
		check(t, first.Admin().AbandonShard(t.Context(), 1))
		wantKeys(t, first, false, key)
	})
}

func TestAbandonReusesNoToken(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.StartSharded(2, 1).Leader()
		db, key := dialMember(t, first), c.KeyOn(1, "k")
		for range 20 { // so that shard 1 is ahead
			set(t, db, key, "old")
		}
		before := wantValue(t, db, key, "old")
		c.Members[1].PowerOff()
		check(t, first.Admin().AbandonShard(t.Context(), 1))
		set(t, db, key, "new")
		if after := wantValue(t, db, key, "new"); after.CAS <= before.CAS {
			t.Errorf("the CAS token %d follows %d", after.CAS, before.CAS)
		}
	})
}

func TestRecoveredCoordinatorGivesUpARemovedShard(t *testing.T) {
	testutil.SoakOnly(t) // see TestRecoveryOfShards
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.StartSharded(2, 1).Leader()
		keys := keyPerShard(c, "k")
		setKeys(t, first, keys...)
		recoverOld := keepOldCopy(t, c, first)
		c.RemoveShard(1)
		recoverOld()
		first.Start()
		awaitProblem(t, first, "run 'weensydb cluster shard abandon 1'")
		wantOutage(t, first, keys[0])
		time.Sleep(healthDelay)
		wantCauses(t, first, "critical shard_unavailable shard 0; critical shard_unavailable shard 1")
		check(t, first.Admin().AbandonShard(t.Context(), 1))
		wantKeys(t, first, true, keys[0])
		wantKeys(t, first, false, keys[1])
	})
}

func TestFirstShardLosesAllDisks(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		ctx := t.Context()
		f := newFleet(t, c, 3)
		founders := c.Members
		f.publish(founders...)
		f.start(founders...)
		c.AwaitVoters(3)
		c.EnableShards()
		living := c.AddShard(1, 3)[0]
		identity := c.AwaitBalance().Cluster
		keys := keyPerShard(c, "k")
		setKeys(t, living, keys...)
		fence := func() uint64 {
			grant, err := dialMember(t, living).Mutex("m").Lock(ctx)
			check(t, err)
			check(t, grant.Unlock(ctx))
			return grant.Fence()
		}
		var before uint64
		for range 20 { // so that shard 0 is ahead
			before = fence()
		}

		for _, m := range founders {
			m.Kill()
			m.ReplaceDisk()
		}
		var waiting []*starting
		for _, m := range founders[1:] {
			waiting = append(waiting, f.begin(m))
		}
		first := founders[0]
		refused := first.Launch(c.Key)
		for _, s := range waiting {
			s.waitsFor("cluster shard abandon")
		}
		time.Sleep(2 * time.Second)
		refused.Interrupt()
		if _, err := refused.Wait(); !errors.Is(err, context.Canceled) {
			t.Fatalf("the empty node has started: %v", err)
		}

		check(t, replaceFirst(t, first, living))
		if err := replaceFirst(t, first, living); !errors.Is(err, storage.ErrHasCatalog) {
			t.Errorf("replacing it again: %v", err)
		}
		first.Start()
		for _, s := range waiting {
			s.end()
		}
		if status := c.AwaitBalance(); status.Cluster != identity {
			t.Errorf("the database %s has become %s", identity, status.Cluster)
		}
		wantKeys(t, first, false, keys[0])
		wantKeys(t, first, true, keys[1])
		if after := fence(); after <= before {
			t.Errorf("the fencing token %d follows %d", after, before)
		}
	})
}

func TestClusterBesideLivingShardsIsCritical(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.StartSharded(2, 1).Leader()
		first.Kill()
		first.ReplaceDisk()
		first.Init()
		first.Start()
		time.Sleep(healthDelay)
		wantCauses(t, first, "critical shard_unavailable")

		setKeys(t, first, "foreign")
		first.Stop()
		if err := replaceFirst(t, first, c.Members[1]); !errors.Is(err, storage.ErrOtherCluster) {
			t.Errorf("replacing shard 0 by another database: %v", err)
		}
	})
}

func TestSurvivorFromBeforeShards(t *testing.T) {
	testutil.SoakOnly(t) // see TestRecoveryOfShards
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.Start(1).Leader()
		wantReplies(t, first, nil, fillPrefix+"mn\n", "MN\n")
		recoverOld := keepOldCopy(t, c, first)
		c.EnableShards()
		second := c.AddShard(1, 1)[0]
		c.AwaitBalance()
		keys := keyPerShard(c, "p")
		set(t, dialMember(t, first), keys[1], "new")
		recoverOld()
		first.Join = []string{second.Peer}
		wantRefusal(t, first.TryStart(c.Key), "from before its shards were enabled")
		_, err := storage.Recover(first.StorageOptions(), "") // a repetition must not lose its origin
		check(t, err)

		check(t, replaceFirst(t, first, second))
		first.Start()
		c.AwaitBalance()
		wantKeys(t, first, true, keys[0])
		wantValue(t, dialMember(t, first), keys[1], "new")
	})
}

// Giving up a shard skips positions. A survivor from before that is still behind after its own skip.
func TestRecoveryPassesEarlierGaps(t *testing.T) {
	testutil.SoakOnly(t) // see TestRecoveryOfShards
	t.Parallel()
	for victim := range 2 {
		t.Run(fmt.Sprint(victim), func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				c.StartSharded(4, 1)
				m, other := c.Members[victim], c.Members[1-victim]
				recoverOld := keepOldCopy(t, c, m)
				for _, lost := range c.Members[2:4] {
					lost.PowerOff()
					check(t, other.Admin().AbandonShard(t.Context(), lost.Shard))
				}
				c.AwaitBalance()
				db, key := dialMember(t, other), c.KeyOn(victim, "k")
				position := positionOf(t, db)
				for range 20 {
					set(t, db, key, "lost")
				}
				before := wantValue(t, db, key, "lost")
				recoverOld()
				m.Start()
				c.AwaitBalance()
				set(t, db, key, "new")
				if after := wantValue(t, db, key, "new"); after.CAS <= before.CAS {
					t.Errorf("the CAS token %d follows %d", after.CAS, before.CAS)
				}
				wantNoResume(t, other, position)
			})
		})
	}
}

func TestRecoveriesAtOnceShareAGap(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.StartSharded(4, 1).Leader()
		for _, m := range c.Members[1:] {
			m.PowerOff()
			_, err := storage.Recover(m.StorageOptions(), "")
			check(t, err)
		}
		for _, m := range c.Members[1:] {
			m.Start()
		}
		c.AwaitBalance()
		if gaps := positionOf(t, dialMember(t, first)) >> 40; gaps != 1 {
			t.Errorf("the recoveries have used %d of 256 gaps", gaps)
		}
	})
}

func TestCancelRemoval(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.StartSharded(2, 1).Leader()
		ctx, admin, keys := t.Context(), first.Admin(), keyPerShard(c, "k")
		watcher := copyCounters(t, first, "")
		db := dialMember(t, first)
		set(t, db, keys[1], "1")
		for range 2 { // the second removal must wait anew for its watchers
			check(t, admin.RemoveShard(ctx, 1))
			testutil.Eventually(t, "the shard is empty", func() bool { return first.Catalog().Slots(1).Len() == 0 })
			time.Sleep(time.Second)
			check(t, admin.KeepShard(ctx, 1))
			check(t, admin.KeepShard(ctx, 1))
			time.Sleep(5 * time.Second)
			c.AwaitBalance()
		}
		set(t, db, keys[1], "2")
		watcher.await(t, map[string]int{keys[1]: 2}, 0)
		wantError(t, admin.KeepShard(ctx, 2), "there is no shard 2")
	})
}
