package simulated

import (
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil/clustertest"
)

// Between the entry that enables shards and its commit, the Table refers a prepared transaction to the
// coordinator, which the node does not know yet. A retry without a pause would stop virtual time.
func TestRequestWaitsWhileShardsAreEnabled(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.Start(1).Leader()
		db, err := client.Open(client.Config{Addr: m.Config.Memcache[0]})
		must(t, err)
		defer db.Close()
		m.SetSyncTime(500 * time.Millisecond)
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
