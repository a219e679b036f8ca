package replica

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"

	"weensydb/internal/cluster/group"
)

// ErrOverflow is the error of a Job whose Table has exceeded the node's memory.
var ErrOverflow = errors.New("the data exceeds the memory limit")

// An overflow lasts from the first ErrOverflow until there is a Table again. The data may have shrunk in
// entries that the node lacks, or does not know to be committed. It therefore catches up without a Table,
// and then runs LoadCurrent. The Replica stops if that overflows too.
//
// Items expire only by the logged clock, which stands still while the cluster is down. A leader with an
// overflow therefore commits its clock first, in a round without records.
type overflow struct {
	target   uint64 // the commit index in the leader's first report; 0 until then
	measured bool

	// If the disk has no space for the leader's snapshot, the node tries once to load its own log. With a
	// Table, it can replace its own large snapshot.
	noSpace, triedOwnLog bool

	clockTerm, clockIndex uint64 // of the entry from proposeClock
}

// After measureTimeouts without a leader, a node with an overflow finds out whether its own log gives a reason
// to keep waiting.
const measureTimeouts = 4

// overflowed follows a Job that has failed with ErrOverflow.
func (r *Replica) overflowed(kind JobKind, err error) {
	switch {
	case kind == Measure && r.leader == raft.None:
		r.Stop(fmt.Errorf("%w; or start the other nodes first: this one found no leader, and judged by its own log alone", err))
	case kind == LoadCurrent && r.overflow.noSpace && !r.diskFull: // the leader's next snapshot may be smaller
		r.config.Logger.Warn("the leader's snapshot does not fit on the disk; free disk space, or run weensydb snapshot")
		r.overflow.noSpace, r.overflow.triedOwnLog = false, true
	case kind == LoadCurrent && r.diskFull:
		r.Stop(fmt.Errorf("%w; or free disk space: the disk is full, so this node judged by its own log alone", err))
	case kind == LoadCurrent:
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
	stalled := len(r.pending) > 0 && r.now-r.pending[0].since > r.config.Timeout
	stuck := r.diskFull && stalled || r.overflow.noSpace // small entries may still fit on a full disk
	switch o := r.overflow; {
	case r.snapshots.phase != idle:
	case r.role == raft.StateLeader && o.clockTerm == r.state.Term:
		if r.committed >= o.clockIndex { // a leadership must not begin before a round that is not its own
			r.run(LoadCurrent)
		}
	case r.role == raft.StateLeader && !stuck:
		r.proposeClock()
	case r.hasCaughtUp(), stuck: // it cannot catch up, and a snapshot needs a Table
		r.run(LoadCurrent)
	case !o.measured && r.election.Leaderless() >= measureTimeouts*ticksPerTimeout:
		o.measured = true
		r.job = Job{Kind: Measure}
		r.job.Last, _ = r.config.Storage.LastIndex()
		r.config.Host.Run(r.job)
	}
}

// hasCaughtUp reports whether a follower has committed all that the cluster had when the overflow began, and
// the leader's clock. That is in the first round of the term, which follows its empty entry.
func (r *Replica) hasCaughtUp() bool {
	if target := r.overflow.target; target == 0 || r.committed < target || !r.isOfThisTerm(r.committed) {
		return false
	}
	first, _ := r.config.Storage.FirstIndex()
	return r.committed < first || r.isOfThisTerm(r.committed-1)
}

func (r *Replica) isOfThisTerm(index uint64) bool {
	term, err := r.config.Storage.Term(index)
	return err == nil && term == r.state.Term
}

// proposeClock proposes the wall clock, once the leader has committed its whole log.
func (r *Replica) proposeClock() {
	if last, _ := r.config.Storage.LastIndex(); r.committed != last || !r.isOfThisTerm(last) || r.handingOver() {
		return
	}
	header, err := r.nextHeader()
	if err != nil {
		r.Stop(err)
		return
	}
	header.Version = r.members().Version
	header.Clock = max(header.Clock, r.config.WallClock().UnixMilli())
	if r.raft.Propose(header.AppendTo(nil)) != nil {
		r.restartRaft("Raft dropped a proposal")
		return
	}
	r.overflow.clockTerm, r.overflow.clockIndex = r.state.Term, r.committed+1
}

// nextHeader returns the numbers and the clock with which the log continues after its committed entries.
func (r *Replica) nextHeader() (group.Header, error) {
	newest := r.config.Storage.Newest()
	start := newest.Start()
	for index := r.committed; index > start.Index; index-- {
		entries, err := r.config.Storage.Entries(index, index+1, group.RoundBytes)
		if err != nil {
			return group.Header{}, fmt.Errorf("entry %d: %w", index, err)
		}
		if group.IsRound(entries[0]) {
			h, _, err := group.ParseEntry(entries[0].GetData())
			return group.Header{First: h.First + h.Records, NextID: h.NextID, Clock: h.Clock}, err
		}
	}
	return group.Header{First: start.Position + 1, NextID: start.NextID, Clock: start.Clock}, nil
}
