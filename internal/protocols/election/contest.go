package election

import (
	"cmp"
	"slices"
	"time"

	"weensydb/machine"
)

// The kinds of messages.
const (
	electionKind    = "ELECTION"
	okKind          = "OK"
	coordinatorKind = "COORDINATOR"
	heartbeatKind   = "HEARTBEAT"
	acceptKind      = "ACCEPT" // Majority only
	rejectKind      = "REJECT" // Majority only
	resignKind      = "RESIGN" // Majority only
)

// Campaign is the command to start an election.
type Campaign struct{}

// String returns the label of the command in a trace.
func (Campaign) String() string { return "start an election" }

// Phase is a node's part in the election.
type Phase string

// The phases.
const (
	Follower  Phase = "FOLLOWER"  // waits for heartbeats
	Electing  Phase = "ELECTING"  // has sent ELECTION and waits for OK
	Waiting   Phase = "WAITING"   // has received OK and waits for COORDINATOR
	Candidate Phase = "CANDIDATE" // has sent COORDINATOR but may not act yet
	Leader    Phase = "LEADER"
	Foreign   Phase = "FOREIGN" // its log belongs to another node or group; it takes no part
)

// State is what a node knows about the election.
type State struct {
	Phase  Phase          `json:"phase"`
	Leader machine.NodeID `json:"leader,omitempty"` // the last one that it recognized
	Epoch  uint64         `json:"epoch,omitempty"`  // of Majority
}

// IsForeign reports whether the phase is Foreign.
func (s State) IsForeign() bool { return s.Phase == Foreign }

// silence is the number of periods without a heartbeat after which a node is suspected.
const silence = 3

// A contest is the part of the bully algorithm that finds the highest live node. Each phase
// has one timer.
type contest struct {
	self   machine.NodeID
	nodes  []machine.NodeID // by ascending rank
	period time.Duration    // longer than a round trip
	phase  Phase
}

func newContest(self machine.NodeID, nodes []machine.NodeID, period time.Duration) contest {
	nodes = append([]machine.NodeID{self}, nodes...)
	slices.SortFunc(nodes, compare)
	return contest{self: self, nodes: slices.Compact(nodes), period: period, phase: Follower}
}

// compare orders IDs by rank.
func compare(a, b machine.NodeID) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// rank returns the index of a node in c.nodes, or -1.
func (c *contest) rank(id machine.NodeID) int {
	if i, found := slices.BinarySearchFunc(c.nodes, id, compare); found {
		return i
	}
	return -1
}

// step handles an event, and reports whether the node has just won.
func (c *contest) step(e machine.Event, out *machine.Effects) (won bool) {
	switch {
	case e.Cmd == Campaign{}:
		return c.start(out)
	case e.Timer == c.timer().Name && (c.phase == Follower || c.phase == Waiting):
		return c.start(out)
	case e.Timer == c.timer().Name && c.phase == Electing: // no higher node has answered
		return true
	case c.received(e, electionKind): // answer OK, and take over the election
		out.Send = append(out.Send, machine.Msg{To: e.Msg.From, Kind: okKind})
		return c.phase == Follower && c.start(out)
	case c.received(e, okKind) && c.phase == Electing:
		c.enter(Waiting, out)
	}
	return false
}

// start sends ELECTION to every higher node. It reports whether the node has won at once, because
// it is the highest.
func (c *contest) start(out *machine.Effects) (won bool) {
	higher := c.nodes[c.rank(c.self)+1:]
	if len(higher) == 0 {
		return true
	}
	for _, id := range higher {
		out.Send = append(out.Send, machine.Msg{To: id, Kind: electionKind})
	}
	c.enter(Electing, out)
	return false
}

// received reports whether e is a message of this kind from another node of the group.
func (c *contest) received(e machine.Event, kind string) bool {
	return e.Msg != nil && e.Msg.Kind == kind && e.Msg.From != c.self && c.rank(e.Msg.From) >= 0
}

// enter changes the phase and restarts its timer.
func (c *contest) enter(phase Phase, out *machine.Effects) {
	old := c.timer().Name
	c.phase = phase
	if old != c.timer().Name {
		out.Timers = append(out.Timers, machine.Timer{Name: old, After: -1})
	}
	out.Timers = append(out.Timers, c.timer())
}

func (c *contest) timer() machine.Timer {
	switch c.phase {
	case Follower:
		return machine.Timer{Name: "no heartbeat", After: silence * c.period}
	case Electing:
		return machine.Timer{Name: "no OK", After: c.period}
	case Waiting:
		return machine.Timer{Name: "no COORDINATOR", After: silence * c.period}
	}
	return machine.Timer{Name: "heartbeat", After: c.period}
}

// heartbeatDue reports whether e is the timer of a candidate or leader.
func (c *contest) heartbeatDue(e machine.Event) bool { return c.claims() && e.Timer == c.timer().Name }

func (c *contest) claims() bool { return c.phase == Candidate || c.phase == Leader }
