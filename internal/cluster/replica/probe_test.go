package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/storage/store"
)

// copiesSent returns how often a value is sent to a follower that has missed it, while appends take
// two timeouts to arrive and heartbeats overtake them.
func copiesSent(t *testing.T, size int) (copies int) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	slow := n.others(leader)[0]
	n.isolate(slow)
	leader.Unreachable(slow.config.ID)
	leader.table.Execute(&store.Request{Op: store.Set, Key: []byte("large"), Value: make([]byte, size)}, 1, new(store.Result))
	leader.do(store.Set, "small", store.OK)

	var delayed []*pb.Message
	holding := true
	n.drop = func(m *pb.Message) bool {
		if m.GetType() != pb.MsgApp || m.GetTo() != slow.config.ID {
			return false
		}
		if holding {
			delayed = append(delayed, m)
		} else if len(m.GetEntries()) > 0 && len(m.Entries[0].GetData()) > size {
			copies++
		}
		return holding
	}
	n.pass(2 * timeout)
	holding, n.queue = false, append(delayed, n.queue...)
	n.until("the follower catches up", func() bool { return slow.Status().Position == leader.Status().Position })
	if !leader.Status().Serving {
		t.Error("the leader was deposed")
	}
	return copies
}

func TestLargeEntryIsSentOnceToSlowFollower(t *testing.T) {
	if n := copiesSent(t, 2*maxProbeBytes); n != 1 {
		t.Errorf("the entry was sent %d times", n)
	}
}

func TestCountOfCopiesCatchesUntrimmedProbes(t *testing.T) {
	if n := copiesSent(t, maxProbeBytes/2); n < ticksPerTimeout {
		t.Errorf("an entry that fits in a probe was sent only %d times", n)
	}
}
