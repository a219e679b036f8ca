package cluster_test

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"weensydb/internal/testutil/clustertest"
)

func TestNewNodeKeepsItsFirstConnection(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Net.SetWindow(16 << 10) // or replies would queue behind the snapshot
		leader := c.Add()
		leader.Init()
		c.StartMembers(1)
		db := dialMember(t, leader)
		set(t, db, "n", "0")
		incompressible := make([]byte, 1_000_000)
		rand.NewChaCha8([32]byte{}).Read(incompressible)
		set(t, db, "bulk", string(incompressible))
		leader.Host.SetBandwidth(100_000) // the snapshot takes longer than a request waits for a leader

		joiner := c.Add()
		joiner.Start()
		conn := connect(t, joiner.Config.Memcache[0])
		replies, count := bufio.NewReader(conn), 0
		increment := func() {
			count++
			io.WriteString(conn, "incr n 1\r\n") // a failure shows in the reply
			wantLine(t, replies, fmt.Sprint(count))
		}
		increment()
		if joiner.Status().SnapshotsReceived > 0 {
			t.Fatal("the first request has waited for the snapshot")
		}
		awaitReady(t, joiner)
		increment()
	})
}
