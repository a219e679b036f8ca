package httpapi

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bradfitz/gomemcache/memcache"

	"weensydb"
	"weensydb/api"
	"weensydb/client"
	"weensydb/internal/backend/health"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

func TestRefusalsOfAFullNode(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{Evict: weensydb.EvictExpiring, Memory: 24 << 20, Durability: weensydb.DurabilityNone, Memcache: anyPort})
	checkRefusals(t, r.db.MemcacheAddr(), r.stubs, "k")
}

// TestRefusalsThroughAFollower fills the follower's own shard, and another one.
func TestRefusalsThroughAFollower(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	c := clustertest.StartCalm(t, 3, func(c *weensydb.Config) { c.Evict, c.Memory = weensydb.EvictExpiring, 24<<20 })
	c.EnableShards()
	c.AddShard(1, 3)
	c.AwaitBalance()
	follower, s := c.FollowerOf(0), serve(t, Options{})
	s.SetNode(follower.Node)
	checkRefusals(t, follower.Config.Memcache[0], s.stubs(t), "{"+c.KeyOn(0, "k")+"}", "{"+c.KeyOn(1, "k")+"}")
}

// checkRefusals fills a database that evicts only items with a TTL, once for each prefix of keys.
func checkRefusals(t *testing.T, addr string, rpc *stubs, prefixes ...string) {
	db, conn := dbtest.Connect(t, client.Config{Addr: addr}), testutil.Dial(t, addr)
	for _, prefix := range prefixes {
		testutil.Must(t, db.Set(t.Context(), prefix+"session", []byte("old")))
		// A refused Set may lack only a page for the index, so a touch of the same size could still fit.
		i := 0
		for _, size := range []int{500_000, 100_000} {
			var err error
			for ; err == nil; i++ {
				err = db.Set(t.Context(), fmt.Sprint(prefix, i), make([]byte, size))
			}
			wantNoMemory(t, "Set", err)
		}
		checkRefusedTouch(t, db, conn, prefix+"0")
		testutil.Must(t, db.Delete(t.Context(), prefix+"0"))
		testutil.Must(t, db.Touch(t.Context(), prefix+"session", time.Hour))
	}
	testutil.Talk(t, conn, "cache_memlimit 16\r\n", "OK\r\n") // now no eviction can help, so none is tried
	for _, prefix := range prefixes {
		checkRefusedPut(t, rpc, conn, prefix+"session")
	}
	for _, n := range rpc.activity(t).Nodes {
		if n.Error != "" {
			t.Errorf("the activity of a full database lacks %v", n)
		}
	}
}

// checkRefusedTouch gives a TTL to an item that has none, which takes memory.
func checkRefusedTouch(t *testing.T, db *client.Client, conn net.Conn, key string) {
	testutil.Talk(t, conn, "nowait\r\n", "OK\r\n") // or a failed gat would close the connection
	for _, request := range []string{"gat 3600 KEY", "gats 3600 absent KEY absent", "mg KEY v T3600", "mg KEY v T3600 q"} {
		testutil.Talk(t, conn, strings.ReplaceAll(request+"\r\nmg KEY\r\n", "KEY", key), wire.ErrNoMemory+"\r\nHD\r\n")
	}
	wantNoMemory(t, "GetAndTouch", errOf(db.GetAndTouch(t.Context(), key, time.Hour)))

	stock := memcache.New(conn.RemoteAddr().String())
	stock.Timeout = testutil.Timeout
	defer stock.Close()
	if _, err := stock.GetAndTouch(key, 3600); !errors.Is(err, io.EOF) {
		t.Errorf("gomemcache reports %v", err)
	}
}

// checkRefusedPut replaces an item that the policy covers. Only the set of the text protocol may delete it.
func checkRefusedPut(t *testing.T, rpc *stubs, conn net.Conn, key string) {
	const size = 100_000
	for _, id := range []string{"", key} {
		for reason, size := range map[api.Reason]int{api.Reason_REASON_NO_MEMORY: size, api.Reason_REASON_TOO_LARGE: 1 << 20} {
			refused(t, reason, errOf(rpc.kv.Put(t.Context(), &api.PutRequest{Key: []byte(key), Value: make([]byte, size), RequestId: id})))
			testutil.Talk(t, conn, "mg "+key+" v\r\n", "VA 3\r\nold\r\n")
		}
	}
	testutil.Talk(t, conn, fmt.Sprintf("ms %s %d\r\n%s\r\nmg %[1]s\r\n", key, size, make([]byte, size)), wire.ErrNoMemory+"\r\nEN\r\n")
}

func wantNoMemory(t *testing.T, call string, err error) {
	t.Helper()
	if !errors.Is(err, client.ErrNoMemory) {
		t.Fatalf("%s: got %v, want %v", call, err, client.ErrNoMemory)
	}
}

func TestHealthWhenOnlyRequestIDsAreRefused(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{Memory: 64 << 20, Durability: weensydb.DurabilityNone}), t.Context()
	must(r.kv.Put(ctx, put("k", strings.Repeat("v", 1_000_000))))
	var err error
	for i := 0; err == nil; i++ {
		_, err = r.tx.Execute(ctx, &api.ExecuteRequest{RequestId: fmt.Sprint(i), Operations: operations(get("k"))})
	}
	refused(t, api.Reason_REASON_NO_MEMORY, err)

	monitor := node(r.db).ServerConfig().Health
	awaitHealthCheck(t, monitor)
	conditions := slices.DeleteFunc(slices.Clone(monitor.Report().Conditions), func(c health.Condition) bool { return c.Name == health.DiskLow })
	if len(conditions) != 1 || conditions[0].Name != health.RequestIDsFull || strings.Contains(conditions[0].Advice, "Delete") {
		t.Errorf("the conditions are %+v", conditions)
	}
	r.wantMetrics(t, map[string]float64{`health_condition{condition="request_ids_full"}`: 1, `refused_writes_total{reason="no_memory"}`: 1})
}
