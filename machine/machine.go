// Package machine defines the interface of a protocol core: a pure state machine that takes an
// event and returns effects.
//
// Applications do not need this package. They use the protocols through package peer or package
// commit/transaction.
//
// A core has no goroutines, clock, randomness or I/O, and does not iterate over maps, whose order
// is random. The same events therefore always produce the same effects. A test checks the source of
// every core for these rules.
//
// The same core runs in two environments. Package internal/protocols/node gives it sockets, a log and timers, and
// package sim runs it in a deterministic simulation.
//
//	event:   a recovered log, a message, a timer, or a command
//	  |
//	  v
//	Step --> effects, executed in this order:
//	         1. records are persisted, and synced
//	         2. messages are sent
//	         3. timers are set
//	         4. the program is notified
//
// A node may crash between any two effects. The records behind every message and notification are
// in its log by the time that it is sent.
package machine

import "time"

// NodeID names a node: a short word, such as "1" or "coordinator".
type NodeID string

// Msg is a message between two nodes. It may be lost, late, or delivered twice
// and out of order, as far as the failure model of the protocol allows.
type Msg struct {
	ID       uint64 // given by the driver, unique in a run; a core leaves it alone
	From, To NodeID
	Kind     string // of the protocol, such as "REQUEST"
	Clock    uint64 // the sender's Lamport time, if the protocol has one
	Body     []byte
}

// Event is what happens to a Machine: exactly one of Recovered, Msg, Timer and Cmd.
type Event struct {
	Now  time.Duration // of the node's clock; it never goes back, and begins anywhere in each life
	Rand uint64        // fresh randomness

	// Recovered is the first event of every Machine, and only that: the records
	// which it has persisted in earlier lives, in order. Not nil, if there are none.
	Recovered [][]byte
	Msg       *Msg
	Timer     string // the name of a timer that has run out
	Cmd       any    // what the program asks for
}

// Timer is set by its name. A second one of the same name replaces the first.
type Timer struct {
	Name  string
	After time.Duration // negative: cancelled
}

// Effects are what a driver has to do after a step, in the order of the fields.
type Effects struct {
	Persist [][]byte // records for the log, synced together before anything else
	Send    []Msg
	Timers  []Timer
	Notify  []any // for the program that owns the node
}

// Machine is a protocol core.
type Machine interface {
	// Step takes one event. It never blocks, and ignores a message that it does
	// not know: messages come from outside. It keeps nothing of the event, and
	// nothing of the effects that it returns, that anybody may change.
	Step(Event) Effects

	// State is what the node knows, for people and for checkers. It marshals to
	// JSON, the same state always to the same bytes, and shares nothing that a
	// later Step changes.
	State() any

	// Clone returns an equal Machine that shares nothing that changes, so that a
	// world can go on from here in more than one way.
	Clone() Machine
}

// A Compactor is a Machine whose log need not grow for ever. A driver may replace all
// that the machine has persisted by what Compact returns: recovered from these records it
// is the same as from all. A Machine that persists for as long as it lives is one.
type Compactor interface {
	Machine
	Compact() [][]byte
}
