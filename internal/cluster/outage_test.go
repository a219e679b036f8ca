package cluster_test

import (
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func TestUnavailableShardEndsStockConnections(t *testing.T) {
	testutil.SoakOnly(t) // see TestUnavailableShard
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 3)
		keys := keyPerShard(c, "k")
		wantReplies(t, c.Members[0], keys, "set $0 0 0 1\n0\nset $1 0 0 1\n1\n", "STORED\nSTORED\n")
		for _, m := range c.Members[3:] {
			m.Kill()
		}
		const value, refused = "VALUE $0 0 1\n0\n", "SERVER_ERROR shard unavailable\n"
		unread := strings.Repeat("version\n", 1000)
		for _, m := range []*clustertest.Member{c.LeaderOf(0), c.FollowerOf(0)} {
			for request, want := range map[string]string{
				"get $1\n":                    "",
				"get $0 $1 $0\n":              value,
				"set $1 0 0 1\n2\n":           refused,
				"set $1 0 0 1 noreply\n2\n":   "",
				"ms $1 1 q\n2\n":              refused,
				"mg $1 v q\n":                 refused,
				"flush_all noreply\n":         "",
				"cache_memlimit 64 noreply\n": "",
				"delete_prefix x noreply\n":   "",
			} {
				wantReplies(t, m, keys, "get $0\n"+request+unread, value+"END\n"+want)
			}
			wantReplies(t, m, keys, "nowait\nget $1\nget $0\n", "OK\n"+refused+value+"END\n")
		}
	})
}
