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

// postponeElection restarts the election timeout of a node without a leader. The other nodes' timeouts may have begun
// at other times, so its delay is random.
func (r *Replica) postponeElection() {
	r.restartTimeout(r.between(r.config.Timeout) - r.config.Timeout)
}

// hearLeader restarts the election timeout of a follower, by rule 22.
func (r *Replica) hearLeader(leader uint64) {
	turn := r.config.Timeout/25 + min(r.limp.vitals.Cost, r.config.Timeout/2)
	delay := r.config.Timeout / 100 // for the other voters to notice the failure too
	for _, id := range r.members().Voters {
		if id != leader && id < r.config.ID {
			delay += turn
		}
	}
	r.restartTimeout(delay)
}

func (r *Replica) restartTimeout(delay time.Duration) {
	if v := &r.limp.vitals; r.diskFull || v.Slow != "" || v.Resting != "" { // a healthy node should win
		delay += r.config.Timeout
	}
	r.delay = delay
	r.endTimeoutAt(r.now + r.config.Timeout)
}

func (r *Replica) endTimeoutAt(end time.Duration) {
	r.forgetAt = end
	r.campaignAt = end + r.delay
}

// Gone reports that a peer has no connection to this node, and accepts none; see rule 21.
func (r *Replica) Gone(id uint64) {
	if id == r.leader && r.role == raft.StateFollower {
		r.endTimeoutAt(r.config.Now())
		_ = r.raft.ForgetLeader() // it fails only for unknown messages
	}
}

// excusePause extends a follower's election timeout after a late tick. The leader's messages may be unread, or
// the leader may have shared the pause.
func (r *Replica) excusePause(late time.Duration) {
	if late > r.heartbeat() && r.leader != raft.None {
		r.endTimeoutAt(min(r.forgetAt+late, r.now+r.config.Timeout))
	}
}

// campaignInstead repeats this node's pre-vote soon if it refuses another's. That node has a shorter log, and
// may have ignored this node's pre-vote because it still had a leader.
func (r *Replica) campaignInstead(m *pb.Message) {
	if m.GetType() == pb.MsgPreVoteResp && m.GetReject() && r.role == raft.StatePreCandidate {
		r.campaignAt = min(r.campaignAt, r.now+r.delay)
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
		if r.now < r.forgetAt {
			return r.forgetAt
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
