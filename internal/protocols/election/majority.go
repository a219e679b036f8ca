package election

import (
	"slices"
	"time"

	"weensydb/machine"
)

// periods is the number of heartbeats in a lease.
const periods = 10

// Resign is the command that makes a node of Majority ineligible. It continues to vote.
type Resign struct{}

// String returns the label of the command in a trace.
func (Resign) String() string { return "resign" }

// Majority is a node of the bully algorithm with majority epochs and leases. It votes from
// the start, and is eligible between the commands Campaign and Resign. A leader that is told
// to Campaign starts a new epoch.
type Majority struct {
	contest
	lease time.Duration
	log   record

	now      time.Duration
	eligible bool
	busy     bool
	newest   uint64        // highest epoch seen in any message
	heard    time.Duration // last heartbeat of log.Leader
	until    time.Duration // end of this node's lease
	closed   time.Duration // end of the wait for a longer lease of an earlier life

	// Valid while the node is a candidate or leader.
	voters    []voter       // by rank
	confirmed time.Duration // send time of the last heartbeat that a majority accepted
}

// NewMajority returns a node of a group. A tenth of the lease should exceed a round trip.
func NewMajority(self machine.NodeID, nodes []machine.NodeID, lease time.Duration) *Majority {
	return &Majority{contest: newContest(self, nodes, lease/periods), lease: lease}
}

// Step implements machine.Machine.
func (m *Majority) Step(e machine.Event) (out machine.Effects) {
	m.now = e.Now
	m.eligible = m.eligible || e.Cmd == Campaign{}
	switch {
	case e.Recovered != nil:
		m.recover(e.Recovered, &out)
	case m.phase == Foreign, e.Msg != nil && m.now < m.closed:
	case e.Cmd == Resign{}:
		m.resign(&out)
	case m.received(e, resignKind):
		m.succeed(e.Msg, &out)
	case m.received(e, coordinatorKind), m.received(e, heartbeatKind):
		m.vote(e.Msg, &out)
	case m.received(e, acceptKind):
		m.count(e.Msg, &out)
	case m.received(e, rejectKind):
		m.rejected(e.Msg, &out)
	case m.received(e, electionKind) && m.phase == Leader: // from a node that has just started, perhaps
		m.step(e, &out)
		m.renew(e.Msg.From, &out)
	case m.heartbeatDue(e):
		m.heartbeat(&out)
	case m.eligible && m.step(e, &out):
		m.claim(&out)
	}
	return out
}

// vote answers a claim to an epoch. Every heartbeat repeats the claim.
func (m *Majority) vote(msg *machine.Msg, out *machine.Effects) {
	claim, ok := decode(msg)
	if !ok {
		return
	}
	m.newest = max(m.newest, claim.Epoch)
	switch {
	case claim.Epoch < m.log.Epoch, claim.Epoch == m.log.Epoch && msg.From != m.log.Leader: // E1
		send(out, msg.From, rejectKind, body{Epoch: m.log.Epoch})
		return
	case compare(msg.From, m.log.Leader) < 0 && m.now < m.heard+silence*m.period:
		return // a higher leader is still alive
	case claim.Epoch > m.log.Epoch:
		m.promise(claim.Epoch, msg.From, out)
	}
	m.heard = m.now
	if claim.Echo.Life == m.log.Life { // E2; the clock of an earlier life is unrelated
		m.until = max(m.until, claim.Echo.Time+claim.Lease)
	}
	send(out, msg.From, acceptKind, body{Epoch: claim.Epoch, Sent: m.stamp(), Echo: claim.Sent, Busy: m.busy})
	switch {
	case !m.eligible || compare(msg.From, m.self) > 0:
		m.enter(Follower, out)
	case m.phase != Electing && m.phase != Waiting: // this node outranks the sender
		m.campaign(out)
	}
}

// rejected starts over if a node has accepted another leader for this epoch or a newer one.
func (m *Majority) rejected(msg *machine.Msg, out *machine.Effects) {
	if other, ok := decode(msg); ok && m.claims() && other.Epoch >= m.log.Epoch {
		m.newest = max(m.newest, other.Epoch)
		m.campaign(out)
	}
}

// resign makes the node ineligible. A leader says so, which saves the others a timeout.
func (m *Majority) resign(out *machine.Effects) {
	for _, id := range m.nodes {
		if m.claims() && id != m.self {
			send(out, id, resignKind, body{Epoch: m.log.Epoch})
		}
	}
	m.eligible, m.heard = false, never
	m.enter(Follower, out)
}

// succeed starts an election when the leader has resigned.
func (m *Majority) succeed(msg *machine.Msg, out *machine.Effects) {
	if last, ok := decode(msg); !ok || last.Epoch != m.log.Epoch || msg.From != m.log.Leader {
		return
	}
	if m.heard = never; m.eligible {
		m.campaign(out)
	}
}

func (m *Majority) campaign(out *machine.Effects) {
	if m.start(out) {
		m.claim(out)
	}
}

func (m *Majority) stamp() stamp { return stamp{m.log.Life, m.now} }

// SetBusy sets a flag that the node reports to the leader with every ACCEPT. It tells the
// leader that the node holds a resource under its lease.
func (m *Majority) SetBusy(busy bool) { m.busy = busy }

// Until returns the end of the node's lease on its own clock. The lease is valid before that time.
func (m *Majority) Until() time.Duration { return m.until }

// Life returns the number of times that the node has started.
func (m *Majority) Life() uint64 { return m.log.Life }

// Nodes returns the group by ascending rank. The caller must not modify it.
func (m *Majority) Nodes() []machine.NodeID { return m.nodes }

// Period returns the interval between heartbeats.
func (m *Majority) Period() time.Duration { return m.period }

// Status is State with its concrete type. A node in phase Leader may already be deposed;
// it may act only before Until.
func (m *Majority) Status() State { return State{m.phase, m.log.Leader, m.log.Epoch} }

// State implements machine.Machine.
func (m *Majority) State() any { return m.Status() }

// Clone implements machine.Machine.
func (m *Majority) Clone() machine.Machine {
	clone := *m
	clone.voters = slices.Clone(m.voters)
	return &clone
}
