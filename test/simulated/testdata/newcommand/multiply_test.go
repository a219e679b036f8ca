// TestNewCommandWorksAcrossShards in package simulated runs this test, with a patch that adds "mul KEY N".
package newcommand

import (
	"net"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func connect(t *testing.T, m *clustertest.Member) net.Conn {
	conn, err := network.Default.Dial(t.Context(), m.Config.Memcache[0])
	testutil.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	testutil.Must(t, conn.SetDeadline(time.Now().Add(testutil.Timeout)))
	return conn
}

func TestMultiply(t *testing.T) {
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 3)
		// $0 and $1 are keys of shards 0 and 1. $2 is another key of shard 1.
		expand := strings.NewReplacer("$0", c.KeyOn(0, "a"), "$1", c.KeyOn(1, "b"), "$2", c.KeyOn(1, "c"), "\n", "\r\n").Replace
		talk := func(m *clustertest.Member, send, want string) {
			t.Helper()
			testutil.Talk(t, connect(t, m), expand(send), expand(want))
		}
		owner := c.LeaderOf(1)
		for _, m := range []*clustertest.Member{c.FollowerOf(0), c.FollowerOf(1), c.LeaderOf(0), owner} {
			talk(m, "set $0 0 0 1\n1\nset $1 0 0 1\n1\n", "STORED\nSTORED\n")

			// Single requests.
			talk(m, "mul $0 2\n", "MULTIPLIED\n")
			talk(m, "mul $1 3\n", "MULTIPLIED\n")
			talk(m, "mul $2 3\n", "NOT_FOUND\n")

			// A pipeline, in which the command follows others of the same shard.
			talk(m, "incr $0 1\nincr $1 1\nmul $1 5\nmul $0 5\nincr $1 1\n", "3\n4\nMULTIPLIED\nMULTIPLIED\n21\n")

			// A cross-shard transaction. Its last step reuses the buffer that has the product of $1.
			talk(m, "set $2 0 0 2\n10\nbegin\nmul $0 2\nmul $1 2\nincr $2 1\ncommit\n",
				"STORED\nOK\nQUEUED\nQUEUED\nQUEUED\nMULTIPLIED\nMULTIPLIED\n11\nCOMMITTED #")
			talk(m, "delete $2\n", "DELETED\n")

			// One that fails on shard 1 has no effect on shard 0.
			talk(m, "begin\nmul $0 7\nmul $2 7\ncommit\n", "OK\nQUEUED\nQUEUED\nABORTED 2 NOT_FOUND\n")

			talk(c.LeaderOf(0), "get $0\n", "VALUE $0 0 2\n30\nEND\n")
			talk(owner, "get $1\n", "VALUE $1 0 2\n42\nEND\n")
		}
	})
}
