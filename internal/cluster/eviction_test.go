package cluster_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/base/slot"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// simulateSmall is simulate with nodes that hold about 4 MB of items.
func simulateSmall(t *testing.T, flag weensydb.Eviction, test func(t *testing.T, c *clustertest.Cluster)) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 4 << 20
		c.Adjust = func(config *weensydb.Config) {
			config.Memory, config.MaxItemSize, config.Evict = 16<<20, 2<<20, flag
		}
		test(t, c)
	})
}

// fill sets n items of 20 KB, and returns how many were refused.
func fill(m *clustertest.Member, prefix string, n, ttl int) (refused int) {
	var script strings.Builder
	for i := range n {
		fmt.Fprintf(&script, "set %s%d 0 %d 20000\n%020000d\n", prefix, i, ttl, i)
	}
	return n - strings.Count(replyOf(m, script.String()), "STORED")
}

func evictions(m *clustertest.Member) uint64 { return m.Counters().Table.Evictions }

func wantWarning(t *testing.T, m *clustertest.Member, want string) {
	t.Helper()
	got := strings.Join(m.Survey(t.Context()).Warnings, "\n")
	if !strings.Contains(got, want) {
		t.Errorf("the warnings are %q, want %q", got, want)
	}
}

func TestOnlyTheLoggedPolicyEvicts(t *testing.T) {
	simulateSmall(t, "", func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		flagged, other := c.Members[1], c.Members[2]
		flagged.Stop()
		flagged.Config.Evict = weensydb.EvictAny
		flagged.Start()
		lead(t, flagged)
		if fill(other, "a", 300, 0) == 0 || evictions(flagged) > 0 {
			t.Fatalf("the leader's flag has caused %d evictions", evictions(flagged))
		}
		wantWarning(t, other, "--evict any has no effect, because the cluster's policy is none")

		check(t, other.Admin().SetEviction(t.Context(), store.EvictAny))
		lead(t, other) // it has no flag
		if refused := fill(flagged, "b", 100, 0); refused > 0 || evictions(flagged) > 0 {
			t.Errorf("%d writes were refused, and a follower has evicted %d items", refused, evictions(flagged))
		}
		time.Sleep(3 * time.Second)
		if health := replyOf(flagged, "stats health\n"); strings.Contains(health, "memory") {
			t.Errorf("a full cluster that evicts reports %q", health)
		}

		check(t, flagged.Admin().SetEviction(t.Context(), store.EvictNone))
		if before := evictions(other); fill(flagged, "c", 100, 0) == 0 || evictions(other) > before {
			t.Errorf("%d items were evicted after the policy has ended", evictions(other)-before)
		}
	})
}

func TestSmallMemberCausesNoMassEviction(t *testing.T) {
	testutil.SoakOnly(t)
	simulateSmall(t, weensydb.EvictAny, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Add()
		leader.Config.Memory = 32 << 20
		leader.Init()
		leader.Start()
		awaitReady(t, leader)
		fill(leader, "a", 500, 0)
		wantError(t, c.Add().TryStart(c.Key), "cannot hold")

		step(t, "a member restarts with less memory once the data is small", func() {
			m := c.Add()
			m.Config.Memory, m.Config.Evict = 32<<20, weensydb.EvictNone
			m.Start()
			awaitReady(t, m)
			wantWarning(t, m, "--evict none has no effect")
			m.Stop()
			replyOf(leader, "delete_prefix a\n")
			m.Config.Memory = 16 << 20
			m.Start()
			awaitReady(t, m)
			check(t, leader.Admin().Remove(t.Context(), m.Status().ID))
			fill(leader, "a", 500, 0)
		})

		leader.SetMemoryLimit(16 << 20) // as if it had joined just before the writes
		time.Sleep(10 * time.Second)
		// A write evicts about two items, depending on the random hash seed. The excess is over 150.
		if refused := fill(leader, "b", 10, 0); refused > 0 || evictions(leader) > 60 {
			t.Errorf("of 10 writes %d were refused, and they have evicted %d items", refused, evictions(leader))
		}
	})
}

func TestRecoveryKeepsTheEvictionPolicy(t *testing.T) {
	simulateSmall(t, "", func(t *testing.T, c *clustertest.Cluster) {
		m := c.Start(1).Leader()
		check(t, m.Admin().SetEviction(t.Context(), store.EvictExpiring))

		m.Stop()
		_, err := storage.Recover(m.StorageOptions(), "")
		check(t, err)
		m.Start()
		if got := m.Membership().Eviction; got != store.EvictExpiring {
			t.Errorf("the policy is %v after a recovery", got)
		}
	})
}

func TestEvictingShardsGetSlotsByMemory(t *testing.T) {
	testutil.SoakOnly(t)
	simulateSmall(t, "", func(t *testing.T, c *clustertest.Cluster) {
		first := c.StartSharded(1, 1).Leader()
		check(t, first.Admin().SetEviction(t.Context(), store.EvictExpiring))
		fill(first, "{tag}", 100, 1000) // by size, its shard would get far fewer slots
		second := c.Add()
		second.Shard, second.Config.Memory = 1, 24<<20
		second.Start()
		status := c.AwaitBalance()
		if share := float64(status.Shards[1].Slots) / slot.Count; math.Abs(share-2.0/3) > 0.04 || status.Shards[1].Eviction != store.EvictExpiring {
			t.Errorf("the shard with twice the memory for items is %+v", status.Shards[1])
		}

		step(t, "a shard that is down keeps its policy", func() {
			second.Stop()
			wantError(t, first.Admin().SetEviction(t.Context(), store.EvictAny), "shard 1 has no reachable leader; the policy may still change")
			second.Start()
			c.AwaitBalance()
			wantWarning(t, first, "shard 1 has the eviction policy expiring, but shard 0 has any")
			check(t, second.Admin().SetEviction(t.Context(), store.EvictExpiring))
		})
		step(t, "a removal needs room only for items without a TTL", func() {
			if refused := fill(first, "permanent", 330, 0) + fill(first, "ttl", 400, 1000); refused > 0 {
				t.Fatalf("%d writes were refused", refused)
			}
			wantError(t, first.Admin().RemoveShard(t.Context(), 1), "cannot hold the data")
			if reply := replyOf(first, "delete_prefix permanent1\ndelete_prefix permanent2\n"); strings.Count(reply, "DELETED 111") != 2 {
				t.Fatalf("got %q", reply)
			}
			c.RemoveShard(1)
			if n := strings.Count(replyOf(first, "keys prefix permanent\n"), "KEY "); n != 330-222 {
				t.Errorf("%d items without a TTL are left", n)
			}
		})
	})
}
