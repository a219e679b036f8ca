package mutex

import (
	"slices"

	"weensydb/machine"
)

// reform proposes a new view if this one does not do, and to propose is to adopt: there is nobody
// to ask. It brings in others only if there is no majority without them. Somebody may have left
// them out who does not hear them, and the two would undo each other's views for ever.
func (m *Member) reform() {
	if !m.discontent() {
		return
	}
	self, nodes := m.classic.self, m.classic.nodes
	members := slices.DeleteFunc(m.alive(), func(id machine.NodeID) bool { return id != self && !m.view.has(id) })
	if len(members) < majority(nodes) {
		members = m.alive()
	}
	if len(members) >= majority(nodes) {
		m.adopt(View{m.view.next(slices.Index(nodes, self)), members})
	}
}

// discontent holds for a member when another one is silent, and for a node that is left out when
// all members have answered it: the word of a proposer that they are alive is not enough.
func (m *Member) discontent() bool {
	if m.view.has(m.classic.self) {
		return slices.ContainsFunc(m.peers, func(p peer) bool { return m.view.has(p.ID) && p.Alive < m.now })
	}
	return !slices.ContainsFunc(m.peers, func(p peer) bool { return m.view.has(p.ID) && p.Answered+m.patience() < m.now })
}

// silent returns the nodes that have not answered of late.
func (m *Member) silent() (ids []machine.NodeID) {
	for _, p := range m.peers {
		if max(p.Alive, p.Answered+m.patience()) < m.now {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// alive returns the nodes that have answered of late and were not lonely, and ourselves.
func (m *Member) alive() []machine.NodeID {
	return slices.DeleteFunc(slices.Clone(m.classic.nodes), func(id machine.NodeID) bool {
		return slices.ContainsFunc(m.peers, func(p peer) bool { return p.ID == id && p.Alive < m.now })
	})
}

// adopt leaves the view for a newer one, for ever.
func (m *Member) adopt(v View) {
	self := m.classic.self
	for i := range m.peers {
		p := &m.peers[i]
		switch was, is := m.view.has(p.ID), v.has(p.ID); {
		case was && !is: // it may hold a lock on the lease that we have renewed last
			m.closed = max(m.closed, p.Heard+m.patience())
		case !was && is:
			p.Joined = v.Number
			p.Alive = max(p.Alive, m.now+m.patience()) // the proposer has heard it, if we have not
		}
	}
	m.view, m.unsaved = v, true
	m.classic.peers = others(v.Members, self)
	if !v.has(self) {
		m.lose(func(*lock) bool { return true })
	}
	for i := range m.classic.locks { // whoever waits asks anew in this view, and so do we
		if l := &m.classic.locks[i]; l.State == Held {
			l.Deferred = nil
		} else {
			l.forget()
		}
	}
}

// open reports whether we may let anybody in: we are a member, and nobody who is none can
// hold a lock any more.
func (m *Member) open() bool { return m.view.has(m.classic.self) && m.now >= m.closed }

// complete reports whether all members are known to be in the view. Then our clock is later
// than every request that was granted before, and what we ask for now comes after them.
func (m *Member) complete() bool {
	return !slices.ContainsFunc(m.peers, func(p peer) bool { return m.view.has(p.ID) && p.View != m.view.Number })
}
