// Package trace records a run of a distributed protocol as a sequence of events with logical
// clocks, and renders it as text or for visualization tools.
//
// Applications do not need this package. To see a trace, run "weensydb lab run".
package trace

import (
	"encoding/json"
	"slices"
	"time"

	"weensydb/internal/protocols/clock"
	"weensydb/machine"
)

// Kind says what happened.
type Kind string

// The kinds of events. Those of the second group are faults.
const (
	Start     Kind = "start"     // a node begins, with what it has persisted
	Command   Kind = "command"   // its program asks for something
	Send      Kind = "send"      // a message leaves
	Receive   Kind = "receive"   // a message is taken
	Timer     Kind = "timer"     // a timer has run out
	Persist   Kind = "persist"   // records are synced
	Notify    Kind = "notify"    // the program is told something
	Violation Kind = "violation" // an invariant does not hold any more
	Blocked   Kind = "blocked"   // nobody can go on, or not before somebody comes back

	Lose   Kind = "lose"   // a message is lost
	Crash  Kind = "crash"  // a node loses all that was not synced
	Pause  Kind = "pause"  // a node stands still
	Resume Kind = "resume" // and goes on
	Cut    Kind = "cut"    // links are cut
	Heal   Kind = "heal"   // and whole again
)

// Event is one thing that happened.
type Event struct {
	Seq     uint64         `json:"seq"`               // from 1
	Time    time.Duration  `json:"time"`              // of the world, in nanoseconds
	Node    machine.NodeID `json:"node,omitempty"`    // where; empty: to the world
	Kind    Kind           `json:"kind"`              //
	Message *Message       `json:"message,omitempty"` // of Send, Receive and Lose
	Text    string         `json:"text,omitempty"`    // the command, the timer, the log records, the notice, the invariant
	Lamport clock.Lamport  `json:"lamport,omitempty"` // of the node, after it
	Vector  clock.Vector   `json:"vector,omitempty"`  // likewise; by the order of Header.Nodes
	State   any            `json:"state,omitempty"`   // of the node, if it is another than before

	// Idle marks a heartbeat or a retry that changes nothing. WriteText leaves it out, and the page
	// of WriteHTML hides it at first. A Recorder marks no events.
	Idle bool `json:"idle,omitempty"`
}

// Message is a machine.Msg as people see it.
type Message struct {
	ID   uint64         `json:"id"`
	From machine.NodeID `json:"from"`
	To   machine.NodeID `json:"to"`
	Kind string         `json:"kind"`
	Body string         `json:"body,omitempty"`
}

// Header is the first line of a trace.
type Header struct {
	Version  int              `json:"version"` // 1
	Title    string           `json:"title"`
	Seed     uint64           `json:"seed"`
	Nodes    []machine.NodeID `json:"nodes"`              // all that events name, in the order of the vectors
	Script   string           `json:"script,omitempty"`   // the faults, in the language of package sim
	Expected string           `json:"expected,omitempty"` // the invariant that this run is to violate, if any
	Faulty   []machine.NodeID `json:"faulty,omitempty"`   // the nodes that do not follow the protocol
}

// Trace is a run.
type Trace struct {
	Header
	Events []Event
}

// Recorder makes a Trace of what a driver tells it: it numbers the events and
// keeps the clocks.
type Recorder struct {
	Trace
	lamport []clock.Lamport
	vectors []clock.Vector
	sent    map[uint64]Event // by message, for its receipts
	states  []string         // as JSON
}

// NewRecorder returns a Recorder of a run of these nodes.
func NewRecorder(h Header) *Recorder {
	h.Version = 1
	return &Recorder{
		Trace: Trace{Header: h}, sent: map[uint64]Event{}, states: make([]string, len(h.Nodes)),
		lamport: make([]clock.Lamport, len(h.Nodes)), vectors: make([]clock.Vector, len(h.Nodes)),
	}
}

// Add records an event: its time, node, kind, message, text and state. The state
// is dropped if it is that of the last event of the node.
func (r *Recorder) Add(e Event) {
	e.Seq = uint64(len(r.Events)) + 1
	if i := slices.Index(r.Nodes, e.Node); i >= 0 {
		if from, ok := r.sent[messageID(e)]; ok && e.Kind == Receive {
			e.Lamport, e.Vector = r.lamport[i].Receive(from.Lamport), r.vectors[i].Receive(i, from.Vector)
		} else {
			e.Lamport, e.Vector = r.lamport[i].Tick(), r.vectors[i].Tick(i)
		}
		r.vectors[i] = e.Vector
		if e.Kind == Send {
			r.sent[e.Message.ID] = e
		}
		e.State = r.changed(i, e.State)
	}
	r.Events = append(r.Events, e)
}

func messageID(e Event) uint64 {
	if e.Message == nil {
		return 0
	}
	return e.Message.ID
}

// changed returns the state as JSON, or nil if it is as before.
func (r *Recorder) changed(node int, state any) any {
	if state == nil {
		return nil
	}
	text, err := json.Marshal(state)
	if err != nil {
		panic("cannot encode state as JSON: " + err.Error()) // the contract of machine.Machine
	}
	if string(text) == r.states[node] {
		return nil
	}
	r.states[node] = string(text)
	return json.RawMessage(text)
}
