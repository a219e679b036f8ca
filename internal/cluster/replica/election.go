package replica

import (
	"math"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// The library draws its election timeouts from a global source, which a simulation cannot seed.
// Only leaders therefore call Tick, and the other nodes keep the timers in this file.

const never = time.Duration(math.MaxInt64)

// between returns a random duration from d to twice d.
func (r *Replica) between(d time.Duration) time.Duration {
	return d + time.Duration(r.random.Int64N(int64(d)))
}

func (r *Replica) postponeElection() {
	r.heard, r.campaignAt = r.now, r.now+r.between(r.config.Timeout)
	if v := &r.limp.vitals; r.diskFull || v.Slow != "" || v.Resting != "" { // a healthy node should win
		r.campaignAt += r.config.Timeout
	}
}

// ElectionDeadline returns when a node that does not lead campaigns, unless it hears from a leader first.
func (r *Replica) ElectionDeadline() time.Duration { return r.campaignAt }

func (r *Replica) mayCampaign() bool {
	return !r.retiring && (!r.rebuilding || r.leadsWithoutTable()) && r.lead == nil && r.members().Votes(r.config.ID)
}

// tickElection warns once when a node has been without a leader for several timeouts.
func (r *Replica) tickElection() {
	if r.leaderless++; r.leader != raft.None {
		r.leaderless = 0
	} else if r.leaderless == 3*ticksPerTimeout {
		r.config.Logger.Warn("waiting for a quorum: there is no leader, so nothing is served", "voters", r.members().Voters)
	}
}

// advanceElection forgets a silent leader, and campaigns. It returns its next deadline.
func (r *Replica) advanceElection() time.Duration {
	if r.raft == nil || r.role == raft.StateLeader {
		return never
	}
	if r.leader != raft.None {
		if forgetAt := r.heard + r.config.Timeout; r.now < forgetAt {
			return forgetAt
		}
		_ = r.raft.ForgetLeader() // it fails only for unknown messages
	}
	if !r.mayCampaign() || len(r.pending) > 0 {
		return never
	}
	if m := r.members(); r.role == raft.StateFollower && len(m.Voters) == 1 && len(m.Outgoing) == 0 {
		r.campaignAt = r.now
	}
	if r.now >= r.campaignAt {
		// A pre-vote disturbs nobody, so it is repeated soon.
		r.campaignAt = r.now + r.between(r.config.Timeout/4)
		_ = r.raft.Campaign()
	}
	return r.campaignAt
}

// tellCommit adds the last committed entry to the refusal of a pre-vote. A candidate that has
// forgotten the end of a joint configuration needs votes of the outgoing voters. It would never get
// them if one has left, and another has a longer log but is a learner now, which does not campaign.
func (r *Replica) tellCommit(m *pb.Message) {
	if m.GetType() != pb.MsgPreVoteResp || !m.GetReject() {
		return
	}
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
		r.postponeElection()
		r.depose()
		r.failRequests()
	}
	if role == raft.StateLeader && r.role != role {
		r.awaitPromises()
	}
	if role == raft.StateCandidate && r.role != role {
		r.counts.Elections++
		r.campaignAt = r.now + r.between(r.config.Timeout/2)
	}
	if leader != r.leader && leader != raft.None {
		r.counts.LeaderChanges++
		r.config.Logger.Info("leader elected", "leader", leader, "term", r.state.Term)
	} else if leader != r.leader && r.err == nil && r.transfer == nil {
		r.config.Logger.Info("no leader", "term", r.state.Term)
	}
	r.role, r.leader = role, leader
}
