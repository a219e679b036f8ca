package mutex

import (
	"encoding/json"
	"slices"
	"time"

	"weensydb/internal/protocols/clock"
	"weensydb/machine"
)

// record is what a Member must not forget. The last one in the log counts.
type record struct {
	Self   machine.NodeID   `json:"self"`
	Nodes  []machine.NodeID `json:"nodes"` // of the group
	View   View             `json:"view"`
	Joined []uint64         `json:"joined"` // of the peers, in their order
	Clock  clock.Lamport    `json:"clock"`  // has not gone beyond that
	Lease  time.Duration    `json:"lease"`  // the longest that may go on
}

// claim is how far the clock may go on before the log must be written again.
const claim = 1 << 16

// save returns the records that the log needs before anybody hears of this step.
func (m *Member) save() [][]byte {
	if m.longest > m.lease && m.now >= m.closed {
		m.longest, m.unsaved = m.lease, true
	}
	if m.classic.clock > m.claimed {
		m.claimed, m.unsaved = m.classic.clock+claim, true
	}
	if !m.unsaved {
		return nil
	}
	m.unsaved = false
	return m.Compact()
}

// Compact returns what is left of all records: one.
func (m *Member) Compact() [][]byte {
	r := record{Self: m.classic.self, Nodes: m.classic.nodes, View: m.view, Clock: m.claimed, Lease: m.longest}
	for _, p := range m.peers {
		r.Joined = append(r.Joined, p.Joined)
	}
	text, err := json.Marshal(r)
	if err != nil {
		panic("cannot encode a record as JSON: " + err.Error()) // it has numbers and names only
	}
	return [][]byte{text}
}

// recover begins a life. What the last one has promised holds for as long as the longest
// lease; what it held is over. A first life has promised nothing.
func (m *Member) recover(records [][]byte) {
	if len(records) > 0 {
		var r record
		if json.Unmarshal(records[len(records)-1], &r) != nil || r.Self != m.classic.self || !slices.Equal(r.Nodes, m.classic.nodes) ||
			len(r.Joined) != len(m.peers) || !r.View.possible(r.Nodes) {
			m.foreign = true
			return
		}
		m.view, m.classic.clock, m.claimed = r.View, r.Clock, r.Clock
		m.classic.peers = others(m.view.Members, m.classic.self)
		for i := range m.peers {
			m.peers[i].Joined = r.Joined[i]
		}
		m.longest = max(m.lease, r.Lease) // whoever has the old one may still hold a lock by our word
		m.closed = m.now + patience(m.longest)
	}
	m.life = m.classic.clock.Tick() // which no earlier life has reached
	for i := range m.peers {
		m.peers[i].Alive = m.now + m.patience()
	}
}

// refuse answers every caller of a node that has no part in the group.
func (m *Member) refuse(cmd any) (out machine.Effects) {
	if a, ok := cmd.(Acquire); ok {
		out.Notify = []any{Lost{a.Lock, a.Caller, ErrForeign}}
	}
	return out
}
