package simulated

import (
	"bufio"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// firstStats returns the numbers in a report. The names of its first entry have no prefix.
func firstStats(t *testing.T, conn net.Conn, report string) map[string]int {
	_, err := io.WriteString(conn, "stats "+report+"\r\n")
	must(t, err)
	values, entry := map[string]int{}, ""
	for lines := bufio.NewScanner(conn); lines.Scan() && lines.Text() != "END"; {
		row := strings.Fields(lines.Text())
		if len(values) == 0 {
			entry = row[1][:strings.Index(row[1], ":")+1]
		}
		if n, err := strconv.Atoi(row[2]); err == nil {
			values[strings.TrimPrefix(row[1], entry)] = n
		}
	}
	return values
}

func TestSlowLogExcludesWaitsForHeldKeys(t *testing.T) {
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const heldMicros = 500_000
		s, leader := script{t: t, Cluster: c}, c.Start(1).Leader()
		s.ask(leader, "begin\nset k 0 0 1\nx\nprepare p\n", "PREPARED", 1)
		conn, err := handshake.Dial(t.Context(), leader.Config.Memcache[0])
		must(t, err)
		defer conn.Close()
		_, err = io.WriteString(conn, "delete k\r\n")
		must(t, err)
		time.Sleep(heldMicros * time.Microsecond)
		s.ask(leader, "commit p\n", "COMMITTED", 1)
		testutil.Talk(t, conn, "mn\r\n", "DELETED\r\nMN\r\n")
		e := firstStats(t, conn, "slowlog")
		if e["duration_us"]-e["fsync_wait_us"] < heldMicros/2 || e["forward_wait_us"] != 0 {
			t.Errorf("the entry is %v", e)
		}
	})
}

func TestSlowLogShowsForwardedWaits(t *testing.T) {
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const fsyncMicros = 50_000
		c.StartSharded(2, 3)
		for _, m := range c.Members {
			m.SetExactSyncTime(fsyncMicros * time.Microsecond)
		}
		set := "set " + c.KeyOn(0, "k") + " 0 0 1\r\nx\r\n"
		for i, m := range []*clustertest.Member{c.LeaderOf(0), c.FollowerOf(0), c.LeaderOf(1)} {
			conn, err := handshake.Dial(t.Context(), m.Config.Memcache[0])
			must(t, err)
			defer conn.Close()
			for _, pipeline := range []int{1, 8, 1} {
				testutil.Talk(t, conn, strings.Repeat(set, pipeline), strings.Repeat("STORED\r\n", pipeline))
				e := firstStats(t, conn, "slowlog")
				wait, forwarded := e["fsync_wait_us"], e["forward_wait_us"]
				if wait < fsyncMicros || wait != e["duration_us"] || forwarded != min(i, 1)*wait {
					t.Errorf("node %d, pipeline of %d: %v", i, pipeline, e)
				}
			}
			if n := firstStats(t, conn, "node"); n["nodes"] != 6 || n["shard"] != m.Shard || n["node"] == 0 {
				t.Errorf("node %d describes itself as %v", i, n)
			}
		}
	})
}
