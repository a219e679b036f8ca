package httpapi

import (
	"context"
	"fmt"
	"testing"
	"time"

	"weensydb"
	"weensydb/api"
	"weensydb/client"
	"weensydb/internal/backend/health"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// awaitHealthCheck waits for a report that is newer than the call.
func awaitHealthCheck(t *testing.T, m *health.Monitor) {
	called := time.Now()
	testutil.Eventually(t, "a health check", func() bool { return m.Report().Time.After(called) })
}

// An evictingNode is one server of a database with the policy any.
type evictingNode struct {
	*site
	health *health.Monitor
}

func TestFullEvictingNode(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	r := newRig(t, weensydb.Config{Evict: weensydb.EvictAny, Memory: 16 << 20, Durability: weensydb.DurabilityNone, Memcache: anyPort})
	checkFullDatabase(t, r.db.MemcacheAddr(), 180, evictingNode{r.site, node(r.db).ServerConfig().Health})
}

func TestFullEvictingCluster(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for _, shards := range []int{1, 2} {
		c := clustertest.StartCalm(t, 3, func(c *weensydb.Config) { c.Evict, c.Memory = weensydb.EvictAny, 16<<20 })
		if shards > 1 {
			c.EnableShards()
			c.AddShard(1, 3)
			c.AwaitBalance()
			c.AwaitVoters(6)
		}
		var nodes []evictingNode
		for _, m := range c.Members {
			s := serve(t, Options{})
			s.SetNode(m.Node)
			nodes = append(nodes, evictingNode{s, m.ServerConfig().Health})
		}
		checkFullDatabase(t, c.Follower().Config.Memcache[0], 180*shards, nodes...)
	}
}

// checkFullDatabase writes more values than fit through addr. Then the statistics, the metrics and a
// watcher must agree on the evictions, and every node must be healthy.
func checkFullDatabase(t *testing.T, addr string, values int, nodes ...evictingNode) {
	ctx := t.Context()
	db, value := dbtest.Connect(t, client.Config{Addr: addr}), make([]byte, 100<<10)
	start := must(db.Position(ctx))
	for i := range values {
		testutil.Must(t, db.Set(ctx, fmt.Sprint("k", i), value))
	}
	stats := must(db.Stats(ctx))
	if stats.Evictions == 0 || stats.Items+stats.Evictions != uint64(values) {
		t.Fatalf("%d values were written, and the statistics are %+v", values, stats)
	}

	watching, cancel := context.WithTimeout(ctx, testutil.Timeout)
	defer cancel()
	var deleted uint64
	for event, err := range db.Watch(watching, "k", client.After(start)) {
		testutil.Must(t, err)
		for _, change := range event.Changes {
			if change.Kind == client.Deleted {
				deleted++
			}
		}
		if deleted >= stats.Evictions {
			break
		}
	}

	var counted float64
	for _, n := range nodes {
		awaitHealthCheck(t, n.health)
		testutil.Eventually(t, "the node is healthy", func() bool { return n.scrape(t)["healthy"] == 1 })
		n.wantMetrics(t, map[string]float64{`eviction_policy{policy="any"}`: 1, `eviction_policy{policy="none"}`: 0, `refused_writes_total{reason="no_memory"}`: 0})
		counted += n.scrape(t)["evictions_total"]
		rpc := n.stubs(t)
		status := must(api.NewStatusServiceClient(rpc.client, rpc.url).GetStatus(ctx, &api.GetStatusRequest{}))
		if status.Evictions != stats.Evictions || status.EvictionPolicy != "any" {
			t.Errorf("GetStatus has %d evictions and the policy %q, want %d and any", status.Evictions, status.EvictionPolicy, stats.Evictions)
		}
	}
	if deleted != stats.Evictions || counted != float64(stats.Evictions) {
		t.Errorf("of %d evictions, the watcher saw %d and the metrics count %v", stats.Evictions, deleted, counted)
	}
}
