//go:build integration

package simulated

import (
	"strings"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// A retry without a pause stops virtual time, so these tests would hang.

// Between the entry that enables shards and its commit, the Table refers a prepared transaction to the
// coordinator, which the node does not know yet.
func TestRequestWaitsWhileShardsAreEnabled(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.Start(1).Leader()
		db := dbtest.Connect(t, client.Config{Addr: m.Config.Memcache[0]})
		m.SetExactSyncTime(500 * time.Millisecond)
		enabled := make(chan error)
		go func() { enabled <- m.Admin().EnableShards(t.Context()) }()
		time.Sleep(5 * time.Millisecond)
		if m.Catalog() != nil {
			t.Error("the request comes too late")
		}
		must(t, db.AbortPrepared(t.Context(), "unknown"))
		must(t, <-enabled)
	})
}

// The coordinator cannot log the deletion of an emptied shard while its disk is full.
func TestRemovalWaitsForDiskSpace(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.StartSharded(2, 1).Leader()
		must(t, m.Admin().RemoveShard(t.Context(), 1))
		testutil.Eventually(t, "the shard is empty", func() bool { return m.Catalog().Slots(1).Len() == 0 })
		fillDisk(t, m)
		testutil.Eventually(t, "the coordinator reports the full disk", func() bool {
			_, progress := m.Shards()
			return strings.Contains(progress.Problem, "is full")
		})
		m.Disk.SetCapacity(0)
		testutil.Eventually(t, "the shard is deleted", func() bool { return m.Catalog().Find(1) == nil })
	})
}
