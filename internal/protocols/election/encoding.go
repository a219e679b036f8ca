package election

import (
	"encoding/json"
	"slices"
	"time"

	"weensydb/machine"
)

// A record is the durable state of a Majority, stored as JSON. The last one in the log counts.
type record struct {
	Self   machine.NodeID   `json:"self"`
	Nodes  []machine.NodeID `json:"nodes"`
	Life   uint64           `json:"life"`   // number of starts
	Epoch  uint64           `json:"epoch"`  // the highest that the node has accepted
	Leader machine.NodeID   `json:"leader"` // of that epoch
	Lease  time.Duration    `json:"lease"`  // period in that epoch
}

// recover loads the log and begins a new life, without a lease.
func (m *Majority) recover(records [][]byte, out *machine.Effects) {
	m.log = record{Self: m.self, Nodes: m.nodes}
	m.heard, m.until, m.closed = never, m.now, m.now
	if len(records) > 0 {
		var last record
		err := json.Unmarshal(records[len(records)-1], &last)
		if err != nil || last.Life == 0 || last.Self != m.self || !slices.Equal(last.Nodes, m.nodes) {
			m.phase = Foreign
			return
		}
		m.log = last
	}
	if m.log.Lease > m.lease { // the group was reconfigured, and a new leader would wait too briefly
		m.closed += lapse(m.log.Lease)
	}
	m.log.Life++
	m.newest = m.log.Epoch
	out.Persist = m.Compact()
}

// promise logs that the node accepts this leader, and no other, for this epoch.
func (m *Majority) promise(epoch uint64, leader machine.NodeID, out *machine.Effects) {
	m.log.Epoch, m.log.Leader, m.log.Lease = epoch, leader, m.lease
	out.Persist = m.Compact()
}

// Compact implements machine.Compactor.
func (m *Majority) Compact() [][]byte {
	text, _ := json.Marshal(m.log) // numbers and strings always marshal
	return [][]byte{text}
}

// A stamp is a time on a node's clock, which restarts with each life.
type stamp struct {
	Life uint64        `json:"life"`
	Time time.Duration `json:"time"`
}

func (s stamp) before(t stamp) bool { return s.Life < t.Life || s.Life == t.Life && s.Time < t.Time }

// body is the JSON body of COORDINATOR, HEARTBEAT, ACCEPT, REJECT and RESIGN.
type body struct {
	Epoch uint64        `json:"epoch"`
	Sent  stamp         `json:"sent,omitzero"`
	Echo  stamp         `json:"echo,omitzero"`  // Sent of the receiver's message that this one answers
	Lease time.Duration `json:"lease,omitzero"` // of the receiver, counted from Echo
	Busy  bool          `json:"busy,omitzero"`
}

// maxEpoch is the highest epoch that a message may have. A fencing token derived from it fits 63 bits.
const maxEpoch = 1 << 33

func decode(msg *machine.Msg) (b body, ok bool) {
	ok = json.Unmarshal(msg.Body, &b) == nil && b.Epoch > 0 && b.Epoch <= maxEpoch
	return b, ok
}

func send(out *machine.Effects, to machine.NodeID, kind string, b body) {
	text, _ := json.Marshal(b) // numbers always marshal
	out.Send = append(out.Send, machine.Msg{To: to, Kind: kind, Body: text})
}
