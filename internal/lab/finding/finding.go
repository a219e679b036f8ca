// Package finding describes as data how a run violates an invariant. A finding's Error is the reason
// that "weensydb lab run" prints, which scripts read. Describe is its wording in the course.
package finding

import (
	"fmt"
	"strings"

	"weensydb/machine"
)

// A Finding is the error of an invariant whose facts can be encoded as JSON.
type Finding interface {
	error
	Kind() string

	// Describe returns the reason as a part of a sentence. It calls name for each node that takes part.
	Describe(name Namer) string
}

// A Namer returns what a sentence calls a node.
type Namer func(machine.NodeID) string

// List names one or more nodes.
func (name Namer) List(nodes []machine.NodeID) string {
	var names []string
	for _, node := range nodes {
		names = append(names, name(node))
	}
	return Enumerate(names)
}

// Enumerate joins items as in "a, b and c".
func Enumerate(items []string) string {
	last := len(items) - 1
	if last < 1 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// Total is a sum that has an expected value.
type Total struct {
	Quantity string `json:"quantity"`
	Value    int    `json:"value"`
	Expected int    `json:"expected"`
}

// Kind implements Finding.
func (Total) Kind() string { return "total" }

func (f Total) Error() string {
	text := fmt.Sprintf("%s: %d, expected %d", f.Quantity, f.Value, f.Expected)
	if f.Value < f.Expected {
		text += fmt.Sprintf(" (%d lost)", f.Expected-f.Value)
	}
	return text
}

// Describe implements Finding.
func (f Total) Describe(Namer) string {
	return fmt.Sprintf("%s = %d instead of %d", f.Quantity, f.Value, f.Expected)
}

// Excess is a value outside the range from 0 to Limit.
type Excess struct {
	Quantity string `json:"quantity"`
	Value    int    `json:"value"`
	Limit    int    `json:"limit"`
}

// Kind implements Finding.
func (Excess) Kind() string { return "excess" }

func (f Excess) Error() string {
	return fmt.Sprintf("%s: %d, allowed 0 to %d", f.Quantity, f.Value, f.Limit)
}

// Describe implements Finding.
func (f Excess) Describe(Namer) string {
	return fmt.Sprintf("%s = %d, but the limit is %d", f.Quantity, f.Value, f.Limit)
}

// Deadlock is a cycle of locks. The first lock is repeated at its end.
type Deadlock struct {
	Cycle []string `json:"cycle"`
}

// Kind implements Finding.
func (Deadlock) Kind() string { return "deadlock" }

func (f Deadlock) Error() string { return "deadlock on the cycle " + strings.Join(f.Cycle, " -> ") }

// Describe implements Finding.
func (f Deadlock) Describe(Namer) string { return strings.ReplaceAll(f.Error(), "->", "→") }

// Conflict names several nodes that do what only one may do.
type Conflict struct {
	Nodes  []machine.NodeID `json:"nodes"`
	Action string           `json:"action"` // such as "act as the leader"
}

// Kind implements Finding.
func (Conflict) Kind() string { return "conflict" }

func (f Conflict) Error() string { return fmt.Sprintf("nodes %v %s", f.Nodes, f.Action) }

// Describe implements Finding.
func (f Conflict) Describe(name Namer) string { return name.List(f.Nodes) + " " + f.Action }

// Starved names the nodes that never get the lock that they have requested.
type Starved struct {
	Nodes []machine.NodeID `json:"nodes"`
}

// Kind implements Finding.
func (Starved) Kind() string { return "starved" }

func (f Starved) Error() string { return fmt.Sprintf("nodes %v wait forever", f.Nodes) }

// Describe implements Finding.
func (f Starved) Describe(name Namer) string { return name.List(f.Nodes) + " will wait forever" }

// Undecided is a prepared participant of two-phase commit that does not know the decision.
type Undecided struct {
	Node       machine.NodeID `json:"node"`
	BlockedFor string         `json:"blockedFor,omitempty"` // a duration; empty if it is not blocked yet
	Locks      []string       `json:"locks,omitempty"`
}

// Kind implements Finding.
func (Undecided) Kind() string { return "undecided" }

func (f Undecided) Error() string {
	return fmt.Sprintf("node %s %s, and holds %v", f.Node, f.state(), f.Locks)
}

// Describe implements Finding.
func (f Undecided) Describe(name Namer) string {
	text := name(f.Node) + " " + f.state()
	if len(f.Locks) > 0 {
		text += ", and holds the lock on " + Enumerate(f.Locks)
	}
	return text
}

func (f Undecided) state() string {
	if f.BlockedFor == "" {
		return "is still in READY"
	}
	return "is still in READY, blocked for " + f.BlockedFor + " so far"
}

// Unacknowledged is a commit that some participants have not acknowledged.
type Unacknowledged struct {
	Coordinator machine.NodeID   `json:"coordinator"`
	Silent      []machine.NodeID `json:"silent"`
}

// Kind implements Finding.
func (Unacknowledged) Kind() string { return "unacknowledged" }

func (Unacknowledged) Error() string { return "the coordinator has not finished the transaction" }

// Describe implements Finding.
func (f Unacknowledged) Describe(name Namer) string {
	return name(f.Coordinator) + " has committed, but still waits for an ACK from " + name.List(f.Silent)
}

// Undelivered counts the datagrams that never arrive.
type Undelivered struct {
	Missing  int            `json:"missing"`
	Expected int            `json:"expected"`
	First    string         `json:"first"`    // the data of the first missing datagram
	Receiver machine.NodeID `json:"receiver"` // the node that should have received it
}

// Kind implements Finding.
func (Undelivered) Kind() string { return "undelivered" }

func (f Undelivered) Error() string {
	return fmt.Sprintf("%d of %d are missing, such as %q for %s", f.Missing, f.Expected, f.First, f.Receiver)
}

// Describe implements Finding.
func (f Undelivered) Describe(Namer) string {
	if f.Missing <= 2 { // a count would not tell which of the picture's messages are meant
		return "the message “" + f.First + "” never arrives"
	}
	return fmt.Sprintf("%d of %d datagrams never arrive", f.Missing, f.Expected)
}

// Inversion is a cause whose timestamp is not earlier than that of its effect.
type Inversion struct {
	Cause  Event `json:"cause"`
	Effect Event `json:"effect"`
}

// An Event is an action with its timestamp.
type Event struct {
	Action string `json:"action"`
	Time   string `json:"time"`
}

// Kind implements Finding.
func (Inversion) Kind() string { return "inversion" }

func (f Inversion) Error() string {
	const format = "%q at %s happened before %q at %s"
	return fmt.Sprintf(format, f.Cause.Action, f.Cause.Time, f.Effect.Action, f.Effect.Time)
}

// Describe implements Finding.
func (f Inversion) Describe(Namer) string {
	const format = "%q (stamped %s) happened before %q (stamped %s)"
	return fmt.Sprintf(format, f.Cause.Action, f.Cause.Time, f.Effect.Action, f.Effect.Time)
}
