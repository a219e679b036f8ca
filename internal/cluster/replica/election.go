package replica

import (
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/replica/election"
)

// electionState returns the input of the election.Timer.
func (r *Replica) electionState() election.State {
	v := r.limp.Vitals()
	return election.State{
		Now: r.now, Role: r.role, Leader: r.leader, Members: r.members(),
		Cost: v.Cost, Impaired: r.diskFull || v.Slow != "" || v.Resting != "",
	}
}

// Gone reports that a peer has no connection to this node, and accepts none; see rule 21.
func (r *Replica) Gone(id uint64) {
	if id == r.leader && r.role == raft.StateFollower {
		r.election.ExpireAt(r.config.Now())
		_ = r.raft.ForgetLeader() // it fails only for unknown messages
	}
}

// ElectionDeadline returns when a node that does not lead campaigns, unless it hears from a leader first.
func (r *Replica) ElectionDeadline() time.Duration { return r.election.Deadline() }

func (r *Replica) mayCampaign() bool {
	if r.copied != nil {
		return false
	}
	return !r.retiring && (!r.rebuilding || r.leadsWithoutTable()) && r.lead == nil && r.members().Votes(r.config.ID)
}

// advanceElection carries out the decision of the election.Timer. It returns its next deadline.
func (r *Replica) advanceElection() time.Duration {
	if r.raft == nil || r.role == raft.StateLeader {
		return never
	}
	d := r.election.Advance(r.electionState(), r.mayCampaign() && len(r.pending) == 0)
	if d.ForgetLeader {
		_ = r.raft.ForgetLeader() // it fails only for unknown messages
	}
	if d.Campaign {
		_ = r.raft.Campaign()
	}
	return d.Deadline
}

// tellCommit adds the last committed entry to the refusal of a pre-vote. A candidate that has
// forgotten the end of a joint configuration needs votes of the outgoing voters. It would never get
// them if one has left, and another has a longer log but is a learner now, which does not campaign.
func (r *Replica) tellCommit(m *pb.Message) {
	if term, err := r.config.Storage.Term(r.committed); err == nil {
		m.Commit, m.LogTerm = new(r.committed), &term
	}
}

// learnCommit takes the entry from tellCommit, and reports whether Raft is restarted for it. The
// library learns of commits only from a leader.
func (r *Replica) learnCommit(m *pb.Message) bool {
	if r.role != raft.StatePreCandidate || len(r.members().Outgoing) == 0 || m.GetCommit() <= r.state.Commit {
		return false
	}
	if term, err := r.config.Storage.Term(m.GetCommit()); err != nil || term != m.GetLogTerm() {
		return false
	}
	r.state.Commit = m.GetCommit()
	r.discardRaft()
	return true
}

// setRole follows a change of Raft's state.
func (r *Replica) setRole(role raft.StateType, leader uint64) {
	if r.role == raft.StateLeader && role != raft.StateLeader {
		r.leaderTicks = 0
		r.election.Postpone(r.electionState())
		r.depose()
		r.failRequests()
	}
	if role == raft.StateLeader && r.role != role {
		r.awaitPromises()
	}
	if role == raft.StateCandidate && r.role != role {
		r.counts.Elections++
		r.election.BeginCandidacy(r.now)
	}
	if leader != r.leader && leader != raft.None {
		r.counts.LeaderChanges++
		r.config.Logger.Info("leader elected", "leader", leader, "term", r.state.Term)
	} else if leader != r.leader && r.err == nil && r.transfer == nil {
		r.config.Logger.Info("no leader", "term", r.state.Term)
	}
	r.role, r.leader = role, leader
}
