package election

import (
	"math"
	"slices"
	"time"

	"weensydb/machine"
)

// never precedes every time, and does not overflow when a duration is added.
const never = time.Duration(math.MinInt64 / 2)

// A voter is what a candidate or leader knows about a node. Times are on the leader's clock.
type voter struct {
	accepted time.Duration // send time of the newest heartbeat that it accepted
	stamp    stamp         // of its newest ACCEPT, on its own clock
	heard    time.Duration // arrival of that ACCEPT
	expires  time.Duration // by then, its lease has lapsed unless a newer leader renewed it
	busy     bool          // according to that ACCEPT
	idle     bool          // some ACCEPT of this epoch was not busy
}

// lapse returns how long a leader waits for a lease to end.
func lapse(lease time.Duration) time.Duration { return lease + lease/4 }

// claim makes the winner of the contest the candidate for a new epoch.
func (m *Majority) claim(out *machine.Effects) {
	if m.now < m.closed {
		m.enter(Follower, out)
		return
	}
	m.newest++
	m.promise(m.newest, m.self, out)
	m.voters = slices.Repeat([]voter{{accepted: never, heard: never}}, len(m.nodes))
	m.confirmed = never
	m.enter(Candidate, out)
	m.heartbeat(out)
}

// heartbeat repeats the claim to every node.
func (m *Majority) heartbeat(out *machine.Effects) {
	m.heard, m.voters[m.rank(m.self)].accepted = m.now, m.now
	m.confirm(out)
	for _, id := range m.nodes {
		if id != m.self {
			m.renew(id, out)
		}
	}
	m.enter(m.phase, out)
}

// renew repeats the claim to one node, and passes on the remainder of the lease (E2).
func (m *Majority) renew(id machine.NodeID, out *machine.Effects) {
	claim := body{Epoch: m.log.Epoch, Sent: m.stamp()}
	if m.phase == Candidate {
		send(out, id, coordinatorKind, claim)
		return
	}
	if v := m.voters[m.rank(id)]; v.heard != never {
		claim.Echo, claim.Lease = v.stamp, min(m.lease, m.confirmed+m.lease-v.heard)
	}
	send(out, id, heartbeatKind, claim)
}

// count records an ACCEPT.
func (m *Majority) count(msg *machine.Msg, out *machine.Effects) {
	vote, ok := decode(msg)
	if !ok || !m.claims() || vote.Epoch != m.log.Epoch {
		return
	}
	v := &m.voters[m.rank(msg.From)]
	first := v.stamp.Life < vote.Sent.Life
	v.accepted = max(v.accepted, vote.Echo.Time)
	v.idle = v.idle || !vote.Busy
	if v.stamp.before(vote.Sent) {
		v.stamp, v.heard, v.expires, v.busy = vote.Sent, m.now, m.now+lapse(m.lease), vote.Busy
	}
	if m.confirm(out) {
		m.heartbeat(out) // the followers' leases have not been renewed during the election
	} else if first && m.phase == Leader {
		m.renew(msg.From, out) // it need not wait a period for its first lease
	}
}

// confirm extends the lease to what a majority has accepted, and reports whether that has
// made the candidate the leader.
func (m *Majority) confirm(out *machine.Effects) (elected bool) {
	accepted := make([]time.Duration, len(m.voters))
	for i, v := range m.voters {
		accepted[i] = v.accepted
	}
	slices.Sort(accepted)
	m.confirmed = accepted[(len(accepted)-1)/2]
	m.until = max(m.until, m.confirmed+m.lease)
	if m.phase != Candidate || m.confirmed == never {
		return false
	}
	for i := range m.voters { // E3
		m.voters[i].expires = m.now + lapse(m.lease)
	}
	m.enter(Leader, out)
	return true
}

// Peer is what a leader knows about another node.
type Peer struct {
	Silent  bool // it has missed several heartbeats
	Expired bool // its lease has lapsed, so it has lost whatever it held (E4)
	Busy    bool // it is not silent, and its last ACCEPT was busy
	Idle    bool // it has not been busy at some time since it accepted this epoch
}

// Peer returns the zero value unless this node is the leader and id is another node.
func (m *Majority) Peer(id machine.NodeID) Peer {
	if m.phase != Leader || id == m.self || m.rank(id) < 0 {
		return Peer{}
	}
	v := m.voters[m.rank(id)]
	silent := m.now > v.heard+silence*m.period
	return Peer{Silent: silent, Expired: m.confirmed >= v.expires, Busy: v.busy && !silent, Idle: v.idle}
}
