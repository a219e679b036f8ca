// Package election decides when a node forgets its leader and when it campaigns, by rules 21 and 22 of package replica.
//
// The Raft library draws its election timeouts from a global source, which a simulation cannot seed. Only leaders
// therefore tick the library, and the other nodes follow a Timer.
package election

import (
	"math"
	"math/rand/v2"
	"time"

	"go.etcd.io/raft/v3"

	"weensydb/internal/cluster/group"
)

const (
	TicksPerTimeout = 10                           // heartbeat intervals in an election timeout
	Never           = time.Duration(math.MaxInt64) // a deadline that does not come
)

// State describes a node at one moment.
type State struct {
	Now     time.Duration
	Role    raft.StateType
	Leader  uint64 // 0 if none is known
	Members *group.Membership

	Cost     time.Duration // as in group.Vitals
	Impaired bool          // it is slow, rests or has a full disk, so another node should win
}

// A Decision says what a node must do now, in this order, and when to call Timer.Advance again.
type Decision struct {
	ForgetLeader, Campaign bool
	Deadline               time.Duration
}

// A Timer is the election timer of one node. It is deterministic, and is not safe for concurrent use.
type Timer struct {
	id      uint64
	timeout time.Duration
	random  *rand.Rand

	forgetAt   time.Duration // the end of the election timeout
	delay      time.Duration // from then until this node's first campaign
	campaignAt time.Duration
	leaderless int // ticks
}

// NewTimer returns the Timer of a node with the shortest election timeout. Postpone starts it.
func NewTimer(id uint64, timeout time.Duration, seed uint64) *Timer {
	return &Timer{id: id, timeout: timeout, random: rand.New(rand.NewPCG(seed, id))}
}

// between returns a random duration from d to twice d.
func (t *Timer) between(d time.Duration) time.Duration {
	return d + time.Duration(t.random.Int64N(int64(d)))
}

// Postpone restarts the timeout of a node without a leader. The other nodes' timeouts may have begun at other times,
// so its delay is random.
func (t *Timer) Postpone(s State) { t.restart(s, t.between(t.timeout)-t.timeout) }

// HearLeader restarts the timeout of a follower. Followers campaign in the order of their IDs.
func (t *Timer) HearLeader(s State, leader uint64) {
	turn := t.timeout/25 + min(s.Cost, t.timeout/2)
	delay := t.timeout / 100 // for the other voters to notice the failure too
	for _, id := range s.Members.Voters {
		if id != leader && id < t.id {
			delay += turn
		}
	}
	t.restart(s, delay)
}

func (t *Timer) restart(s State, delay time.Duration) {
	if s.Impaired {
		delay += t.timeout
	}
	t.delay = delay
	t.ExpireAt(s.Now + t.timeout)
}

// ExpireAt moves the end of the timeout. The node keeps its turn.
func (t *Timer) ExpireAt(end time.Duration) { t.forgetAt, t.campaignAt = end, end+t.delay }

// Tick is called once per heartbeat interval. A late tick extends a follower's timeout, because the leader's messages
// may be unread, or the leader may have shared the pause.
func (t *Timer) Tick(s State, late time.Duration) {
	if s.Leader == raft.None {
		t.leaderless++
		return
	}
	t.leaderless = 0
	if late > t.timeout/TicksPerTimeout {
		t.ExpireAt(min(t.forgetAt+late, s.Now+t.timeout))
	}
}

// Leaderless returns for how many ticks the node has had no leader.
func (t *Timer) Leaderless() int { return t.leaderless }

// Deadline returns when a node that does not lead campaigns, unless it hears from a leader first.
func (t *Timer) Deadline() time.Duration { return t.campaignAt }

// BeginCandidacy gives the voters time to answer.
func (t *Timer) BeginCandidacy(now time.Duration) { t.campaignAt = now + t.between(t.timeout/2) }

// LoseVote makes a candidate campaign again soon after a refusal, because the vote may be split.
func (t *Timer) LoseVote(s State) {
	if s.Role == raft.StateCandidate {
		t.campaignAt = min(t.campaignAt, s.Now+t.between(t.timeout/8))
	}
}

// RefusePreVote repeats this node's pre-vote soon after it has refused another's. That node has a shorter log, and
// may have ignored this node's pre-vote because it still had a leader.
func (t *Timer) RefusePreVote(s State) {
	if s.Role == raft.StatePreCandidate {
		t.campaignAt = min(t.campaignAt, s.Now+t.delay)
	}
}

// Advance decides for a node that does not lead. Only an eligible one campaigns.
func (t *Timer) Advance(s State, eligible bool) Decision {
	if s.Leader != raft.None && s.Now < t.forgetAt {
		return Decision{Deadline: t.forgetAt}
	}
	forget := s.Leader != raft.None
	if !eligible {
		return Decision{ForgetLeader: forget, Deadline: Never}
	}
	soleVoter := s.Role == raft.StateFollower && len(s.Members.Voters) == 1 && len(s.Members.Outgoing) == 0
	campaign := s.Now >= t.campaignAt || soleVoter
	if campaign { // A pre-vote disturbs nobody, so it is repeated soon.
		t.campaignAt = s.Now + t.between(t.timeout/4)
	}
	return Decision{ForgetLeader: forget, Campaign: campaign, Deadline: t.campaignAt}
}
