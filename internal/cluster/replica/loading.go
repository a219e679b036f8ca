package replica

import "go.etcd.io/raft/v3"

// This file implements rule 23.

// campaignTimeouts is how long a loading node waits without a leader, so that one with a Table can win first.
const campaignTimeouts = 2

// leadsWithoutTable reports whether a loading node should campaign. It may have the longest log of a quorum,
// so that no other node can win. A sole voter with an overflow must commit its clock before it can load.
func (r *Replica) leadsWithoutTable() bool {
	overflowsAlone := r.overflow != nil && len(r.members().Voters) == 1
	return overflowsAlone || r.election.Leaderless() >= campaignTimeouts*ticksPerTimeout
}

// tickLoadingLeader transfers leadership from a node that is loading its data, or has a long backlog to apply,
// to a voter that has a Table and the whole log.
func (r *Replica) tickLoadingLeader() {
	behind := r.lead == nil && r.limp.Behind(r.config.ID)
	if r.role != raft.StateLeader || !r.rebuilding && !behind || r.handingOver() {
		return
	}
	last, _ := r.config.Storage.LastIndex()
	progress := r.progress()
	var best uint64
	for _, id := range r.members().Voters {
		p := r.peer(id)
		ready := r.limp.Reporting(id, r.now) && r.alive(id) && !p.Busy && !p.Full
		servesSooner := r.rebuilding || p.Backlog != 0 && r.limp.Handicap(id) == 0
		better := best == 0 || r.limp.Handicap(id) < r.limp.Handicap(best)
		if ready && servesSooner && better && progress[id].Match == last {
			best = id
		}
	}
	if best != 0 {
		r.config.Logger.Info("transferring leadership, because this node cannot serve yet",
			"to", best, "loading", r.rebuilding)
		r.raft.TransferLeader(best)
	}
}

// handingOver reports whether Raft drops proposals because of a transfer.
func (r *Replica) handingOver() bool { return r.raft.BasicStatus().LeadTransferee != raft.None }
