package mutex

import (
	"slices"
	"time"

	"weensydb/internal/protocols/clock"
	"weensydb/machine"
)

// Member is a node of the algorithm's extension by views: see the comment of the
// package. Messages may be lost, late and repeated, and nodes crash and come back.
type Member struct {
	classic Classic // its peers are the other members of the view
	peers   []peer  // all other nodes, members or not
	lease   time.Duration

	now     time.Duration
	view    View
	longest time.Duration // lease that may go on: another one than ours only if that was changed
	closed  time.Duration // until then a holder that is not in the view may still believe in its lease
	life    clock.Lamport // of this life's stamps
	claimed clock.Lamport // what the log says that the clock may have reached
	unsaved bool          // the log does not know the view
	foreign bool          // the log is not that of this node in this group: we keep out of it
}

// DefaultLease is how long a holder keeps its locks without hearing from a majority.
const DefaultLease = 5 * time.Second

// NewMember returns a node of a group of nodes, which self belongs to. They can be 256.
// All have the same lease; 0 means DefaultLease.
func NewMember(self machine.NodeID, nodes []machine.NodeID, lease time.Duration) *Member {
	if lease <= 0 {
		lease = DefaultLease
	}
	m := &Member{classic: *NewClassic(self, nodes), lease: lease, longest: lease}
	m.view.Members = m.classic.nodes
	for _, id := range m.classic.peers {
		m.peers = append(m.peers, peer{ID: id, Heard: never, Answered: never})
	}
	return m
}

// patience is how long others wait for the end of a lease that they have renewed: longer
// than it lasts, if clocks are at most 3 % fast or slow (1.03 / 0.97 < 17 / 16).
func (m *Member) patience() time.Duration { return patience(m.lease) }

func patience(lease time.Duration) time.Duration { return lease + lease/16 }

// pulse is the time between two messages to a peer. A holder gives up so much before the
// end of its lease, since it looks no more often.
func (m *Member) pulse() time.Duration { return m.lease / 5 }

const beat = "beat" // the only timer

// Step implements machine.Machine.
func (m *Member) Step(e machine.Event) machine.Effects {
	m.now = e.Now
	if e.Recovered != nil {
		m.recover(e.Recovered)
	}
	if m.foreign {
		return m.refuse(e.Cmd)
	}
	if !m.leased() {
		m.lose(func(*lock) bool { return true })
	}
	view := m.view.Number
	switch {
	case e.Msg != nil:
		m.receive(e.Msg)
	case e.Cmd != nil:
		m.classic.clock.Tick()
		m.classic.command(e.Cmd)
	case e.Timer == beat:
		m.classic.clock.Tick()
		m.reform()
	}
	var timers []machine.Timer
	if e.Recovered != nil || e.Timer == beat || m.view.Number != view {
		m.beat()
		timers = []machine.Timer{{Name: beat, After: m.pulse()}}
	}
	if m.open() && m.complete() {
		m.classic.ask(m.view.Number)
	}
	if m.leased() {
		m.classic.enter()
	}
	return m.effects(timers)
}

func (m *Member) receive(msg *machine.Msg) {
	i := slices.IndexFunc(m.peers, func(p peer) bool { return p.ID == msg.From })
	content, ok := read(msg)
	if i < 0 || !ok || content.Presence == nil || !content.Presence.View.possible(m.classic.nodes) {
		return
	}
	m.classic.clock.Receive(clock.Lamport(msg.Clock))
	p, s := &m.peers[i], content.Presence
	if s.View.Number > m.view.Number {
		m.adopt(s.View)
	}
	p.hear(s, m.now)
	if s.View.Number == m.view.Number {
		m.renew(p, s)
		if msg.Kind == Reply || msg.Kind == Request && m.open() {
			m.classic.receive(p.ID, msg.Kind, content)
		}
	}
}

// beat says to everybody that we are here, and asks again whom we have to wait for.
func (m *Member) beat() {
	c := &m.classic
	for _, p := range m.peers {
		asked := false
		for i := range c.locks {
			if l := &c.locks[i]; slices.Contains(l.Awaits, p.ID) {
				c.request(l, p.ID)
				asked = true
			}
		}
		if !asked {
			c.letters = append(c.letters, letter{to: p.ID, kind: Beat})
		}
	}
}

// effects adds to what the classic algorithm does the presence, and what the log has to know.
func (m *Member) effects(timers []machine.Timer) machine.Effects {
	lonely := len(m.classic.nodes)-len(m.silent()) < majority(m.classic.nodes)
	for i := range m.classic.letters {
		l := &m.classic.letters[i]
		p := &m.peers[slices.IndexFunc(m.peers, func(p peer) bool { return p.ID == l.to })]
		l.Presence = &presence{m.view, stamp{m.life, m.now}, p.Sent, p.Joined, lonely}
	}
	out := m.classic.effects()
	out.Persist, out.Timers = m.save(), timers
	return out
}

// Clone implements machine.Machine.
func (m *Member) Clone() machine.Machine {
	clone := *m
	clone.classic = *m.classic.clone()
	clone.peers = slices.Clone(m.peers)
	return &clone
}
