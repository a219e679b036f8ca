package replica

import (
	"errors"

	"go.etcd.io/raft/v3"
)

// ErrOverflow is the error of a Job whose Table has exceeded the node's memory.
var ErrOverflow = errors.New("the data exceeds the memory limit")

// An overflow lasts from the first ErrOverflow until there is a Table again. The data may have shrunk in
// entries that the node lacks, or does not know to be committed. It therefore catches up without a Table,
// and then runs LoadCurrent. The Replica stops if that overflows too.
type overflow struct {
	target   uint64 // the commit index in the leader's first report; 0 until then
	measured bool
}

// Without a leader, a node with an overflow campaigns after campaignTimeouts, so that one with a Table
// can win first. After measureTimeouts it finds out whether its own log gives a reason to keep waiting.
const campaignTimeouts, measureTimeouts = 2, 4

// overflowed follows a Job that has failed with ErrOverflow.
func (r *Replica) overflowed(kind JobKind, err error) {
	switch {
	case kind == LoadCurrent, kind == Measure && r.leader == raft.None:
		r.Stop(err)
	case r.overflow == nil:
		r.config.Logger.Info("the snapshot and the log exceed the memory limit; catching up before loading the data")
		r.overflow = new(overflow)
		r.table, r.rebuilding = nil, true
	}
}

// noteCommit takes the commit index that another node has reported.
func (r *Replica) noteCommit(id, commit uint64) {
	if o := r.overflow; o != nil && id == r.leader && o.target == 0 {
		o.target = commit
	}
}

// advanceOverflow is advanceFollower during an overflow.
func (r *Replica) advanceOverflow() {
	switch o := r.overflow; {
	case r.snapshots.phase != idle:
	case r.hasCaughtUp(), r.diskFull: // on a full disk it cannot catch up, and a snapshot needs a Table
		r.run(LoadCurrent)
	case !o.measured && r.leaderless >= measureTimeouts*ticksPerTimeout:
		o.measured = true
		r.job = Job{Kind: Measure}
		r.job.Last, _ = r.config.Storage.LastIndex()
		r.config.Host.Run(r.job)
	}
}

// hasCaughtUp reports whether the node has committed all that the cluster had when the overflow began.
func (r *Replica) hasCaughtUp() bool {
	term, err := r.config.Storage.Term(r.committed)
	target := r.overflow.target
	return err == nil && term == r.state.Term && (r.role == raft.StateLeader || target != 0 && r.committed >= target)
}

// leadsWithoutTable reports whether the node should campaign during an overflow. All voters may have one.
func (r *Replica) leadsWithoutTable() bool {
	return r.overflow != nil && (len(r.members().Voters) == 1 || r.leaderless >= campaignTimeouts*ticksPerTimeout)
}
