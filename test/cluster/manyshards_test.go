//go:build integration && linux

package cluster

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bradfitz/gomemcache/memcache"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
)

var shardCount = flag.Int("shards", 2, "the size of the cluster in TestManyShards, at most 21")

func TestManyShards(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	_, err := transport.CreateKey(key)
	check(t, err)
	var nodes []*node
	var peers []string
	for i := range 3 * *shardCount {
		n := newNode(t, fmt.Sprint("node ", i), key)
		nodes, peers = append(nodes, n), append(peers, n.peer)
	}
	for i, n := range nodes { // they share one machine, so they send fewer heartbeats
		n.start("--join", strings.Join(peers, ","), "--election-timeout=5s",
			"--shard", fmt.Sprint(i/3), fmt.Sprint("--enable-shards=", i >= 3))
	}
	created := fmt.Sprintf("%d shards, %d nodes", *shardCount, len(nodes))
	nodes[0].expect(exit.CodeOK, created, "cluster", "create", "--cluster", peers[0], "--cluster-key", key, "--timeout=1h")

	writer, reader := memcache.New(nodes[0].memcache), memcache.New(nodes[len(nodes)-1].memcache)
	writer.Timeout, reader.Timeout = testutil.Timeout, testutil.Timeout
	keys := make([]string, 8**shardCount)
	for i := range keys {
		keys[i] = fmt.Sprint("key", i)
		check(t, writer.Set(&memcache.Item{Key: keys[i]}))
	}
	if items, err := reader.GetMulti(keys); len(items) != len(keys) {
		t.Errorf("got %d of %d items: %v", len(items), len(keys), err)
	}
}
