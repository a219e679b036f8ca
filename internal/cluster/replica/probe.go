package replica

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// noteProbe takes a heartbeat response. If the follower is behind, Raft answers it with an append,
// which detects a lost one. With rounds in flight, followers are always behind, so only one such
// probe is sent for each regular heartbeat.
func (r *Replica) noteProbe(p *peer) {
	if r.now >= p.probeAt {
		r.probed, p.probeAt = true, r.now+r.heartbeat()/2
	}
}

// redundant reports whether m is an empty append to a follower that was sent all committed rounds. It
// announces a commit, as the next entry or heartbeat does, or is a probe that noteProbe does not want.
func (r *Replica) redundant(m *pb.Message) bool {
	if m.GetType() != pb.MsgApp || len(m.GetEntries()) > 0 || r.probed || !r.leading() {
		return false
	}
	return !r.changingMembers() && r.lead.lastRound != 0 && m.GetIndex() >= r.lead.lastRound
}

// trimProbe removes the entries from an append to a follower whose log is not known to match. Raft
// repeats such a probe at every heartbeat response, and heartbeats overtake entries, so the copies
// would pile up on a slow network. Once the follower has accepted the probe, Raft sends them once.
func (r *Replica) trimProbe(m *pb.Message) {
	size := 0
	for _, e := range m.GetEntries() {
		size += len(e.GetData())
	}
	if size <= maxProbeBytes {
		return
	}
	r.raft.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id == m.GetTo() && p.State == tracker.StateProbe {
			m.Entries = nil
		}
	})
}

// maxProbeBytes is how much a probe may carry, which saves a round trip after most elections.
const maxProbeBytes = 16 << 10
