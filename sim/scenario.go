package sim

import (
	"time"

	"weensydb/machine"
)

// Scenario is a protocol in a world: its nodes, what their programs ask of them,
// what can go wrong, and what must hold all the same.
//
// Its functions are called by several goroutines at a time, each with a World of
// its own. What they return follows from what they are given, and from nothing else.
type Scenario struct {
	Title string
	Nodes []machine.NodeID

	// Links are the directions in which nodes can send, for pictures of the network. Nil: every
	// node can send to every other. The simulator does not enforce them.
	Links []Link

	// Faulty are the nodes whose cores do not follow the protocol. A trace marks them.
	Faulty []machine.NodeID

	// New returns the core of a node. It is called again when the node restarts;
	// the core then gets what it has persisted.
	New func(machine.NodeID) machine.Machine

	// Instance, if set, is called before each run, and returns the Scenario to play in it, with
	// the same Nodes. Its functions may share state that lasts for that run, such as disks that
	// outlive a crash; release is called afterwards. Such a run cannot be cloned, so it allows no
	// Exploration and no Invariant.Step.
	Instance func(w *World, seed uint64) (s *Scenario, release func())

	// Commands are what the programs ask for at their own pace. One for a node
	// that is down waits until it is back.
	Commands []Command

	// React is the program that a node has notified, and returns what it asks for
	// then. It may look at the World and not change it. May be nil.
	React func(*World, Notice) []Command

	// Done ends a run before its End, when there is nothing more to see. May be nil.
	Done func(*World) bool

	// Describe returns what a trace shows of a message's body, for protocols with a binary
	// format. If it is nil, a trace shows the body itself.
	Describe func(body []byte) string

	// DescribeRecord returns the short name that a trace gives a record of a node's log, such as
	// "COMMIT". If it is nil, a trace shows the record itself. Long names are shortened.
	DescribeRecord func(node machine.NodeID, record []byte) string

	// CountByState makes Search.States tell cores apart by their State alone. That is faster for
	// large cores, and finds fewer states. It does not affect an Exploration.
	CountByState bool

	// Faults is the failure model: what a random run may meet.
	Faults Model

	// Invariants are checked in their order.
	Invariants []Invariant

	// Expect names the invariant that does not hold in this scenario, which is its
	// lesson. Empty: all of them hold.
	Expect string

	Latency time.Duration // of a message that meets no fault; 0: 1 ms
	Calm    time.Duration // when the last random fault has healed; 0: half of End
	End     time.Duration // of the run; 0: 1 s

	// LastHeal lets a scripted fault that heals after Calm, but by this time, postpone End by as
	// much. The protocol then has its usual time to recover before liveness is checked. For a
	// permanent crash, the time of the crash counts.
	LastHeal time.Duration
}

// Link is one direction between two nodes: from, to.
type Link = [2]machine.NodeID

// Star returns the Links in both directions between center and each of the other nodes.
func Star(center machine.NodeID, nodes ...machine.NodeID) (links []Link) {
	for _, id := range nodes {
		if id != center {
			links = append(links, Link{center, id}, Link{id, center})
		}
	}
	return links
}

// Command is what a program asks of its node.
type Command struct {
	// After is how much later it asks: than the beginning, or than the notice.
	After time.Duration
	// Node is whom it asks. Empty: the node that has notified it.
	Node machine.NodeID
	// Do is the Cmd of the machine.Event. It is never changed.
	Do any
}

// Notice is what a program was told, by its node or by the world.
type Notice struct {
	Time time.Duration // of the world
	Node machine.NodeID
	What any // of machine.Effects.Notify; or Crashed or Restarted
}

// Crashed is the notice that a node is down, with its program: nobody reacts.
type Crashed struct{}

// Restarted is the notice that a node and its program begin anew. It comes before
// those of the machine's first step.
type Restarted struct{}

// Invariant is what must hold. Each of its functions may be nil; an error says
// how it does not hold.
type Invariant struct {
	Name string

	// Always is called after every step.
	Always func(*World) error

	// Step is called with a node's core before and after each of its steps.
	Step func(before, after machine.Machine) error

	// Finally is called at the end, when all faults have healed: what should have
	// happened by now? An Exploration calls it where nothing more can happen at all, so
	// never while a timer is set.
	Finally func(*World) error
}

// Model is what can go wrong. Each random run has its own measure of every fault,
// from none up to what stands here. The zero value is a perfect world.
type Model struct {
	Loss   float64       // how many messages are lost, from 0 to 1
	Repeat float64       // how many messages arrive twice, from 0 to 1
	Delay  time.Duration // how late a message can be; the next ones overtake it
	Drift  float64       // how much faster or slower a clock can be: 0.1 is 10 %

	// How many of each there are in a run, at most.
	Crashes int // a node loses what was not synced, and restarts
	Deaths  int // a node never comes back
	Pauses  int // a node stands still
	Cuts    int // a link, in one direction, or all links of a node lose everything
	Clogs   int // a link holds everything back
	Lies    int // a disk pretends to sync

	// Even spreads the faults evenly over the time before Calm, each lasting up to a third of it.
	// Otherwise most are early and short, which suits short runs.
	Even bool

	// Ordered says that no message overtakes another on the same link, as with TCP.
	Ordered bool

	// Synchronous limits an Exploration with Clocks to runs in which no timeout is premature:
	// time advances only when no message is in flight, and then to the next timer or command.
	Synchronous bool
}

func (s *Scenario) latency() time.Duration { return positive(s.Latency, time.Millisecond) }
func (s *Scenario) end() time.Duration     { return positive(s.End, time.Second) }
func (s *Scenario) calm() time.Duration    { return positive(s.Calm, s.end()/2) }

func positive(d, otherwise time.Duration) time.Duration {
	if d > 0 {
		return d
	}
	return otherwise
}
