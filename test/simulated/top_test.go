package simulated

import (
	"bufio"
	"io"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/activity"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func dialMember(t *testing.T, m *clustertest.Member) net.Conn {
	conn, err := handshake.Dial(t.Context(), m.Config.Memcache[0])
	must(t, err)
	return conn
}

// sampleLoad does what 'weensydb top' does, and returns the figures by cluster address.
func sampleLoad(t *testing.T, through *clustertest.Member, during func()) map[string]activity.NodeLoad {
	conn := dialMember(t, through)
	defer conn.Close()
	survey := func() activity.Survey {
		_, err := io.WriteString(conn, "stats activity\r\n")
		must(t, err)
		var d activity.Decoder
		for lines := bufio.NewScanner(conn); lines.Scan() && lines.Text() != "END"; {
			row := strings.SplitN(lines.Text(), " ", 3)
			must(t, d.Add(activity.Row{Name: row[1], Value: row[2]}))
		}
		return d.Survey
	}
	before := survey()
	during()
	nodes := map[string]activity.NodeLoad{}
	for _, n := range activity.Compare(before, survey()).Nodes {
		nodes[n.Address] = n
	}
	return nodes
}

func TestTopFindsSlowNodes(t *testing.T) {
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 3)
		slowDisk, distant := c.FollowerOf(1), c.FollowerOf(0)
		for _, m := range c.Members {
			m.SetExactSyncTime(2 * time.Millisecond)
		}
		slowDisk.SetExactSyncTime(60 * time.Millisecond)
		distant.Host.SetRemoteness(40 * time.Millisecond)
		time.Sleep(2 * time.Second)
		writer := dialMember(t, slowDisk)
		defer writer.Close()
		nodes := sampleLoad(t, distant, func() {
			for i := range 50 {
				testutil.Talk(t, writer, "set "+c.KeyOn(i%2, "k")+" 0 0 1\r\nx\r\n", "STORED\r\n")
				time.Sleep(100 * time.Millisecond)
			}
		})
		for _, m := range c.Members {
			n := nodes[m.Peer]
			if n.Figures == nil || n.Shard != m.Shard || len(n.RoundTripMillis) != 2 {
				t.Fatalf("%s: %+v", m.Peer, n)
			}
			wantFsync := 2.0
			if m == slowDisk {
				wantFsync = 60
			}
			if math.Abs(*n.FsyncMillis-wantFsync) > 1 || (n.Requests > 5) != (m == slowDisk) {
				t.Errorf("%s has fsyncs of %v ms, and %v requests a second", m.Peer, *n.FsyncMillis, n.Requests)
			}
			for id, millis := range n.RoundTripMillis {
				far := m == distant || m.Shard == 0 && id == distant.Status().ID
				if (*millis >= 80) != far {
					t.Errorf("the round trip from %s to node %d takes %v ms", m.Peer, id, *millis)
				}
			}
		}
	})
}

func TestTopWithSilentNodesAndNoLeader(t *testing.T) {
	testutil.SoakOnly(t) // see TestTopFindsSlowNodes
	runScript(t, "shard 0 has no quorum", func(s script) {
		s.StartSharded(2, 3)
		s.Net.Isolate(s.Members[0].Host)
		s.Net.Isolate(s.Members[1].Host)
		time.Sleep(10 * time.Second)
		nodes := sampleLoad(s.t, s.Members[2], func() {
			s.Members[3].Stop()
			s.Members[3].Start()
			time.Sleep(5 * time.Second)
		})
		for i, want := range []string{"no answer", "no answer", "", "it restarted during the sample", "", ""} {
			if n := nodes[s.Members[i].Peer]; n.Error != want || (n.Figures != nil) != (want == "") {
				s.t.Errorf("node %d: got %+v, want the error %q", i, n, want)
			}
		}
		s.Net.Heal()
	})
}
