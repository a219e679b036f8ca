package replica

import (
	"go.etcd.io/raft/v3"

	"weensydb/internal/cluster/group"
)

// Counts are the events since a Replica was created.
type Counts struct {
	Elections          uint64 // that it began
	LeaderChanges      uint64
	Undos              uint64 // after it was deposed
	Rebuilds           uint64 // after an undo has failed
	Rounds             uint64 // completed
	SnapshotsInstalled uint64
	Memberships        uint64 // changes of Replica.Membership
}

// Status is the state of a Replica.
type Status struct {
	Term     uint64
	Leader   uint64 // 0 if none is known
	Voter    bool
	Campaign bool // it is a candidate or pre-candidate

	Commit   uint64 // the last entry that is committed and durable here
	Applied  uint64 // the last committed entry in the Table
	Position uint64 // the last committed position in the Table

	Serving    bool // it leads and admits requests
	Rebuilding bool // its Table is missing, or has not caught up since a Load
	Retiring   bool
	Retired    bool // see Retire
	KeepsUp    bool // its Table has stayed within a few election timeouts of the leader's

	Copied      bool   // its Storage may still be an old copy
	LeaderTicks uint64 // as in group.Standing

	Vitals group.Vitals // without Bandwidth

	Counts
}

// Status returns the current state.
func (r *Replica) Status() Status {
	return Status{
		Term: r.state.Term, Leader: r.leader, Voter: r.members().Votes(r.config.ID),
		Campaign: r.role == raft.StateCandidate || r.role == raft.StatePreCandidate,
		Commit:   r.committed, Applied: r.cursor.Index, Position: r.cursor.Position,
		Serving:    r.leading() && r.lead.admitting && r.job.Kind == 0,
		Rebuilding: r.rebuilding, Retiring: r.retiring, Retired: r.retiring && r.retired(),
		KeepsUp: r.limp.KeepsUp(r.config.ID), Vitals: r.limp.Vitals(), Counts: r.counts,
		Copied: r.copied != nil, LeaderTicks: r.leaderTicks,
	}
}
