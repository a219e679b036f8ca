package replica

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
)

// This file implements rules 24 to 26.

// quorumCheckTicks is how many ticks of a leader include a whole period of Raft's CheckQuorum.
const quorumCheckTicks = 2*ticksPerTimeout + 1

// A copyCheck finds out what a node on a copy of its directory may have forgotten.
type copyCheck struct {
	began     time.Duration
	witnesses []witness
	informed  bool // the wait of rule 24 has ended
}

// SuspectCopy reports that a peer knows of a later state of the Storage. It has the effect of Config.Copied.
func (r *Replica) SuspectCopy() {
	if r.copied == nil && r.err == nil {
		r.beginCopyCheck()
		r.discardRaft()
	}
}

func (r *Replica) beginCopyCheck() {
	r.copied = &copyCheck{began: r.config.Now()}
	r.config.Logger.Info("the directory was moved or may be an old copy; this node votes only once it has caught up")
}

// A witness is a peer that has reported since the check began.
type witness struct {
	id     uint64
	latest group.Standing
	end    group.LogEnd // its log had all that it knew to be acknowledged up to here

	firstTick uint64 // in its first report as the leader of latest.Term, or 0
}

func (c *copyCheck) hear(id uint64, s group.Standing) {
	i := slices.IndexFunc(c.witnesses, func(w witness) bool { return w.id == id })
	if i < 0 {
		i = len(c.witnesses)
		c.witnesses = append(c.witnesses, witness{id: id, end: s.End})
	}
	w := &c.witnesses[i]
	if s.Term != w.latest.Term || s.LeaderTicks == 0 {
		w.firstTick = 0
	}
	if s.LeaderTicks != 0 && w.firstTick == 0 {
		w.firstTick, w.end = s.LeaderTicks, s.End
	}
	if s.End.Behind(w.end) { // it has lost uncommitted entries, which no log may ever have again
		w.end = s.End
	}
	w.latest = s
}

// possibleVoters returns the other nodes that vote according to anyone, since the membership of the copy may be outdated.
func (r *Replica) possibleVoters() []uint64 {
	voters := slices.Concat(r.members().Voters, r.members().Outgoing)
	for _, w := range r.copied.witnesses {
		voters = append(voters, w.latest.Voters...)
	}
	return slices.DeleteFunc(voters, func(id uint64) bool { return id == r.config.ID })
}

// heardEnough reports whether the witnesses know every term and entry that this node can have acknowledged.
func (r *Replica) heardEnough() bool {
	missing := r.possibleVoters()
	if len(missing) == 0 { // the cluster may have grown since the copy was made, and its nodes then call this one
		return r.now >= r.copied.began+2*r.config.Timeout
	}
	for _, w := range r.copied.witnesses {
		if w.firstTick != 0 && w.latest.LeaderTicks >= w.firstTick+quorumCheckTicks {
			return true
		}
		missing = slices.DeleteFunc(missing, func(id uint64) bool { return id == w.id })
	}
	return len(missing) == 0
}

// requiredEnd returns how up to date a log must be to have all that this node can have acknowledged.
func (r *Replica) requiredEnd() (end group.LogEnd) {
	voters := r.possibleVoters()
	for _, w := range r.copied.witnesses {
		if slices.Contains(voters, w.id) && end.Behind(w.end) {
			end = w.end
		}
	}
	return end
}

func (r *Replica) logEnd() group.LogEnd {
	index, _ := r.config.Storage.LastIndex()
	term, _ := r.config.Storage.Term(index) // the last term is always known
	return group.LogEnd{Term: term, Index: index}
}

// advanceCopyCheck ends the check when the Storage has durably regained what it may have lost.
func (r *Replica) advanceCopyCheck() {
	c := r.copied
	if r.err != nil || !c.informed && !r.heardEnough() {
		return
	}
	if !c.informed {
		c.informed = true
		var term uint64
		for _, w := range c.witnesses {
			term = max(term, w.latest.Term)
		}
		r.abstainUpTo(term)
	}
	if len(r.pending) == 0 && !r.logEnd().Behind(r.requiredEnd()) {
		r.copied = nil
		r.config.Logger.Info("the moved or copied directory is up to date")
	}
}

// abstainUpTo restarts Raft as if this node had voted in a term, unless it has.
func (r *Replica) abstainUpTo(term uint64) {
	if term < r.state.Term || term == r.state.Term && r.state.Vote != 0 || term == 0 {
		return
	}
	r.discardRaft()
	r.state.Term, r.state.Vote = term, r.config.ID
	r.save(new(pb.Message), true)
}

// copyAccepts reports whether Raft may see a message during a copyCheck.
func (r *Replica) copyAccepts(m *pb.Message) bool {
	if !r.copied.informed {
		return false
	}
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote:
		return !group.LogEnd{Term: m.GetLogTerm(), Index: m.GetIndex()}.Behind(r.requiredEnd())
	case pb.MsgHeartbeat:
		// Raft commits up to this index without a check, since the leader has had an acknowledgment of it.
		end := r.logEnd()
		matches := m.GetCommit() <= r.state.Commit || m.GetCommit() <= end.Index && end.Term == m.GetTerm()
		if m.GetTerm() >= r.state.Term && !matches {
			r.config.Logger.Warn("the directory is an old copy; causing an election, so that the leader sends what it lacks")
			r.abstainUpTo(m.GetTerm() + 1)
			return false
		}
	}
	return true
}
