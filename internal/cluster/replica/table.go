package replica

import (
	"errors"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
)

// advanceTable starts the next Job.
func (r *Replica) advanceTable() {
	if r.job.Kind != 0 || r.err != nil {
		return
	}
	if r.lead == nil {
		r.advanceFollower()
	}
	switch l := r.lead; {
	case l == nil:
	case l.deposed && l.admitting:
		l.admitting = false
		r.run(Abort)
	case l.deposed:
		r.endLeadership()
		r.advanceTable()
	case l.admitting && r.resigning():
		l.admitting = false
		r.run(Resign)
	case !l.admitting && !r.resigning():
		l.admitting = true
		r.run(Lead)
	}
}

func (r *Replica) advanceFollower() {
	if r.installing != 0 {
		return
	}
	first, _ := r.config.Storage.FirstIndex()
	switch {
	case r.overflow != nil:
		r.advanceOverflow()
	case r.table == nil || r.cursor.Index+1 < first:
		if r.committed > 0 && r.snapshots.phase == idle { // a new member has no snapshot yet
			r.table, r.rebuilding = nil, true
			r.run(Load)
		}
	case r.cursor.Index < r.committed:
		// A follower applies entries in batches, which saves two wake-ups per round.
		if r.now >= r.applyAt || r.leader == raft.None || r.role == raft.StateLeader {
			r.run(Apply)
		}
	case r.rebuilding:
		r.rebuilding = false
		r.config.Wake() // it may campaign now
	case r.role == raft.StateLeader && r.cursor.Term == r.state.Term && !r.handingOver():
		if r.members().Version < group.MinVersion {
			r.raiseFormat()
		} else if !r.stopIfUnprotected() {
			r.beginLeadership()
		}
	}
}

// raiseFormat proposes group.MinVersion, once in a term, before the leadership begins. Unlike an Upgrade, it need not
// ask the members: the transport refuses those that lack this format.
func (r *Replica) raiseFormat() {
	next := *r.members()
	if r.raisedIn == r.state.Term || len(next.Outgoing) > 0 {
		return
	}
	r.config.Logger.Info("raising the format of the cluster", "from", next.Version, "to", group.MinVersion)
	r.raisedIn = r.state.Term
	next.Version = group.MinVersion
	r.proposeMembership(next, single(pb.ConfChangeUpdateNode, r.config.ID))
	r.config.Wake()
}

func (r *Replica) run(kind JobKind) {
	r.job = Job{Kind: kind, Cursor: r.cursor, Last: r.committed}
	r.config.Host.Run(r.job)
}

// Finished reports the end of the Job in progress.
func (r *Replica) Finished(result Result) {
	job := r.job
	r.job = Job{}
	switch {
	case job.Kind == Undo:
		r.undone(result.Err)
	case errors.Is(result.Err, ErrOverflow):
		r.overflowed(job.Kind, result.Err)
	case result.Err != nil:
		r.Stop(result.Err)
	case result.Table != nil:
		r.table, r.cursor, r.overflow = result.Table, result.Cursor, nil
	case job.Kind == Apply:
		if r.cursor = result.Cursor; r.cursor.Index == job.Last {
			r.rebuilding, r.applyAt = false, r.config.Now()+r.heartbeat()/10
		}
	}
}
