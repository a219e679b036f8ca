package mutex

import (
	"weensydb/internal/protocols/clock"
	"weensydb/machine"
)

// Status is whether a Member can let anybody enter.
type Status string

// What a Member can be.
const (
	Open     Status = "OPEN"
	Settling Status = "SETTLING" // for a lease to end, or members to come to the view: soon
	Excluded Status = "EXCLUDED" // the others have a view without it, until it reaches them all
	Blocked  Status = "BLOCKED"  // until a majority answers
	Foreign  Status = "FOREIGN"  // for ever: the log is not that of this node in this group
)

// MemberState is what a Member says of itself.
type MemberState struct {
	Status Status           `json:"status"`
	Silent []machine.NodeID `json:"silent,omitempty"` // who does not answer
	View   View             `json:"view"`
	Clock  clock.Lamport    `json:"clock"`
	Locks  []lock           `json:"locks"`
}

// State implements machine.Machine. It returns a MemberState.
func (m *Member) State() any {
	return MemberState{m.status(), m.silent(), m.view, m.classic.clock, m.classic.clone().locks}
}

func (m *Member) status() Status {
	switch {
	case m.foreign:
		return Foreign
	case len(m.alive()) < majority(m.classic.nodes):
		return Blocked
	case !m.view.has(m.classic.self):
		return Excluded
	case !m.open() || !m.complete():
		return Settling
	}
	return Open
}
