package client_test

import (
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// TestShardedCluster checks that no call fails or is repeated while leaders and owners change.
func TestShardedCluster(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 256 << 10
		voters := 3
		if testutil.Quick() {
			voters = 1
		}
		c.StartSharded(2, voters)
		cl := openClient(t, c.MemcacheAddrs())
		awaitDirect := func() {
			for shard := range 2 {
				key, leader := c.KeyOn(shard, "direct"), c.LeaderOf(shard)
				touches := func() uint64 { return leader.Counters().Server.Commands["touch"] }
				must(t, cl.Set(t.Context(), key, nil))
				testutil.Eventually(t, "a call goes straight to its leader", func() bool {
					before := touches()
					must(t, cl.Touch(t.Context(), key, 0))
					return touches() > before
				})
			}
		}
		awaitDirect()
		checkKeepTTL(t, openClient(t, c.LeaderOf(1).Config.Memcache[0]))
		must(t, bank(t.Context(), cl, 4, 10))
		progress, stop := counting(t, cl, "n", busyPause())
		defer stop()
		_, stopOnce := counting(t, openOnce(t, c.MemcacheAddrs()), "once", busyPause())
		defer stopOnce()
		progress()
		if voters > 1 {
			for shard := range 2 {
				_, err := c.LeaderOf(shard).Admin().Transfer(t.Context(), 0)
				must(t, err)
			}
			awaitDirect()
			progress()
		}
		c.RemoveShard(1)
		progress()
	})
}
