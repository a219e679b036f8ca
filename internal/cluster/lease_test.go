package cluster_test

import (
	"io"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func TestLeaseEndsInASilentPartition(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LeaseReads = true
		old := c.Start(3).Leader()
		set(t, dialMember(t, old), "committed", "old")
		testutil.Eventually(t, "the leader has a lease", func() bool { return old.Status().Lease })
		c.Net.Isolate(old.Host)

		// get returns all that a stock client receives until the node closes the connection.
		get := func(before, key string) <-chan string {
			conn, received := connect(t, old.Config.Memcache[0]), make(chan string, 1)
			io.WriteString(conn, lines(before+"get "+key+"\nquit\n"))
			go func() {
				all, _ := io.ReadAll(conn)
				received <- string(all)
			}()
			time.Sleep(10 * time.Millisecond)
			return received
		}
		writer := get("set uncommitted 0 0 1\n1\n", "committed")
		reader := get("", "uncommitted")
		if got := <-get("", "committed"); got != lines("VALUE committed 0 3\nold\nEND\n") {
			t.Errorf("under the lease, a get receives %q", got)
		}
		time.Sleep(group.LeaseLength)
		if old.Status().Lease {
			t.Error("the lease has outlasted the promises")
		}
		for _, received := range []<-chan string{get("", "committed"), get("", "absent"), reader, writer} {
			if got := <-received; strings.Contains(got, "VALUE") || strings.Contains(got, "END") {
				t.Errorf("an isolated leader answers %q", got)
			}
		}
	})
}
