package simulated

import (
	"io"
	"strings"
	"testing"
	"time"

	"weensydb/internal/network"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A node that has joined routes requests before it has loaded its first snapshot.
func TestJoinerServesLargeValues(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 64 << 10
		m := c.Start(3).Add()
		m.SetSyncTime(time.Second)
		m.Start()
		testutil.Eventually(t, "the node knows the leader", func() bool { return m.Status().Leader != 0 })
		value := strings.Repeat("v", 5000)
		for began := time.Now(); m.NotReady() != "" && time.Since(began) < time.Minute; time.Sleep(100 * time.Millisecond) {
			conn, err := network.Default.Dial(t.Context(), m.Config.Memcache[0])
			must(t, err)
			io.WriteString(conn, "set large 0 0 5000\r\n"+value+"\r\nget large\r\nquit\r\n")
			got, err := io.ReadAll(conn)
			conn.Close()
			if string(got) != "STORED\r\nVALUE large 0 5000\r\n"+value+"\r\nEND\r\n" {
				t.Fatalf("while the node is %q: got %.100q, %v", m.NotReady(), got, err)
			}
		}
		c.AwaitVoters(3)
	})
}
