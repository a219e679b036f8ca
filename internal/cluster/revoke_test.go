package cluster_test

import (
	"io"
	"os"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
)

// Only the follower reloads its users, and the leader drops the waiter.
func TestRevocationEndsARoutedWait(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		users := authtest.File(t, "ann secret read,write")
		c.Adjust = func(config *weensydb.Config) {
			security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: users})
			check(t, err)
			config.Security = security
		}
		c.Start(3)
		leader, follower := c.Leader(), c.Follower()
		conn := connect(t, follower.Config.Memcache[0])
		io.WriteString(conn, lines("set login 0 0 10\nann secret\nrecv box 600000\nset after 0 0 1\nx\n"))
		testutil.Eventually(t, "it waits", func() bool { return leader.Counters().Table.Locks.Waiters == 1 })

		check(t, os.Rename(authtest.File(t, "bob secret read"), users))
		check(t, follower.Config.Security.Reload())
		replies, err := io.ReadAll(conn)
		check(t, err)
		if table := leader.Counters().Table; table.Locks.Waiters != 0 || table.Items != 0 {
			t.Errorf("%d waiters and %d items after the replies %q", table.Locks.Waiters, table.Items, replies)
		}
	})
}
