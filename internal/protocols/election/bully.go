package election

import (
	"time"

	"weensydb/machine"
)

// Bully is a node of the bully algorithm. It keeps no log.
type Bully struct {
	contest
	leader machine.NodeID
}

// NewBully returns a node of a group. The timeout must exceed the longest round trip.
func NewBully(self machine.NodeID, nodes []machine.NodeID, timeout time.Duration) *Bully {
	return &Bully{contest: newContest(self, nodes, timeout)}
}

// Step follows the node that announces itself as the leader, or takes part in an election. The
// winner sends COORDINATOR. It implements machine.Machine.
func (b *Bully) Step(e machine.Event) (out machine.Effects) {
	switch {
	case e.Recovered != nil:
		b.enter(Follower, &out)
	case b.received(e, coordinatorKind), b.received(e, heartbeatKind):
		b.leader = e.Msg.From
		b.enter(Follower, &out)
	case b.heartbeatDue(e):
		// One timeout has passed since COORDINATOR, so any previous leader has stepped down.
		b.enter(Leader, &out)
		b.announce(heartbeatKind, &out)
	case b.step(e, &out):
		b.leader = b.self
		b.enter(Candidate, &out)
		b.announce(coordinatorKind, &out)
	}
	return out
}

func (b *Bully) announce(kind string, out *machine.Effects) {
	for _, lower := range b.nodes[:b.rank(b.self)] {
		out.Send = append(out.Send, machine.Msg{To: lower, Kind: kind})
	}
}

// State implements machine.Machine. It returns a State.
func (b *Bully) State() any { return State{Phase: b.phase, Leader: b.leader} }

// Clone implements machine.Machine.
func (b *Bully) Clone() machine.Machine {
	clone := *b
	return &clone
}
