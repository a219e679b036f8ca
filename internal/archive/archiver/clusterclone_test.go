package archiver

import (
	"maps"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

func clusterSite(t *testing.T, name string, c *clustertest.Cluster, store *archivetest.Memory) *site {
	node := c.Members[0]
	db := dbtest.Connect(t, client.Config{Addr: node.Config.Memcache[0]})
	return &site{rig: &rig{t: t, cluster: c, node: node, db: db, store: store}, name: name, keys: map[string]int64{}}
}

// cloneCluster copies the disks of all members to a network of their own, and starts the copy.
func cloneCluster(t *testing.T, c *clustertest.Cluster) *clustertest.Cluster {
	clone := c.NewCluster(t)
	clone.Key = c.Key
	for _, m := range c.Members {
		m.Stop()
	}
	for _, m := range c.Members {
		copied := clone.Add()
		copied.CopyDisk(m)
		copied.Shard, copied.Bootstrap = m.Shard, 1
		for _, other := range c.Members {
			c.Net.Cut(copied.Host, other.Host)
			c.Net.Cut(other.Host, copied.Host)
		}
	}
	for _, m := range clone.Members {
		m.Join = []string{clone.Members[0].Peer}
	}
	for _, each := range []*clustertest.Cluster{c, clone} {
		for _, m := range each.Members {
			m.Start()
		}
		each.AwaitBalance()
	}
	return clone
}

// TestCopyOfShardsLeavesALiveArchiveAlone also stops a shard of the original, during which its archive stands still.
func TestCopyOfShardsLeavesALiveArchiveAlone(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 1)
		store := &archivetest.Memory{Latency: 25 * time.Millisecond}
		original := clusterSite(t, "original", c, store)
		original.archiver = original.startWithBase(nil)
		pass(5*time.Second, original)
		copied := cloneCluster(t, c)
		keys, archiver := original.keys, original.archiver
		original = clusterSite(t, "original", c, store)
		original.keys, original.archiver = keys, archiver
		clone := clusterSite(t, "clone", copied, store)
		clone.keys = maps.Clone(keys)
		original.wantArchived(10 * time.Second)

		pass(5*time.Second, original, clone)
		clone.archiver = clone.start(nil)
		pass(100*time.Second, original, clone)
		clone.wantConflict()

		c.Members[1].Stop()
		pass(100*time.Second, clone)
		original.checkClaim()
		clone.wantConflict()
		c.Members[1].Start()
		c.AwaitBalance()
		original.wantArchived(15 * time.Second)
		original.periods(1)
	})
}
