package replica

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/storage/store"
)

func TestFrequentReadsAskOnlyAQuorum(t *testing.T) {
	for _, voters := range []int{3, 5} {
		n := newNetwork(t, voters)
		x := n.leader(nil)
		n.pace = broadcastInterval / 100
		var asked []uint64
		var silent uint64
		n.drop = func(m *pb.Message) bool {
			if m.GetType() == pb.MsgHeartbeat && len(m.GetContext()) > 0 {
				asked = append(asked, m.GetTo())
			}
			return m.GetTo() == silent
		}
		read := func(what string, heartbeats int, within time.Duration) {
			t.Helper()
			began := n.now
			asked = nil
			if x.do(store.Get, "k", store.NotFound); len(asked) != heartbeats || n.now-began > within {
				t.Fatalf("%d voters, %s: heartbeats to %v in %v, want %d within %v", voters, what, asked, n.now-began, heartbeats, within)
			}
		}
		all, quorum, roundTrip := voters-1, voters/2, 3*n.pace
		read("the first read", all, roundTrip)
		read("the next read", quorum, roundTrip)
		silent = asked[0]
		read("a chosen follower is silent", quorum+all, broadcastInterval+roundTrip)
		read("it has been replaced", quorum, roundTrip)
		n.pass(broadcastInterval)
		read("a read after a pause", all, roundTrip)

		n.isolate(x)
		_, answered := x.execute(store.Get, "k")
		if n.pass(3 * broadcastInterval); *answered {
			t.Errorf("%d voters: an isolated leader answered a read", voters)
		}
	}
}
