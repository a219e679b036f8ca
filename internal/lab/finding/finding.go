// Package finding describes as data how a run violates an invariant. A finding's Error is the reason
// that "weensydb lab run" prints, which scripts read. The course formats its fields in verdict.js.
package finding

import (
	"fmt"
	"strings"

	"weensydb/machine"
)

// A Finding is the error of an invariant whose facts can be encoded as JSON.
type Finding interface {
	error
	Kind() string // selects the wording in verdict.js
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

// Deadlock is a cycle of locks. The first lock is repeated at its end.
type Deadlock struct {
	Cycle []string `json:"cycle"`
}

// Kind implements Finding.
func (Deadlock) Kind() string { return "deadlock" }

func (f Deadlock) Error() string { return "deadlock on the cycle " + strings.Join(f.Cycle, " -> ") }

// Conflict names several nodes that do what only one may do.
type Conflict struct {
	Nodes  []machine.NodeID `json:"nodes"`
	Action string           `json:"action"` // such as "act as the leader"
}

// Kind implements Finding.
func (Conflict) Kind() string { return "conflict" }

func (f Conflict) Error() string { return fmt.Sprintf("nodes %v %s", f.Nodes, f.Action) }

// Starved names the nodes that never get the lock that they have requested.
type Starved struct {
	Nodes []machine.NodeID `json:"nodes"`
}

// Kind implements Finding.
func (Starved) Kind() string { return "starved" }

func (f Starved) Error() string { return fmt.Sprintf("nodes %v wait forever", f.Nodes) }

// Undecided is a prepared participant of two-phase commit that does not know the decision.
type Undecided struct {
	Node       machine.NodeID `json:"node"`
	BlockedFor string         `json:"blockedFor,omitempty"` // a duration; empty if it is not blocked yet
	Locks      []string       `json:"locks,omitempty"`
}

// Kind implements Finding.
func (Undecided) Kind() string { return "undecided" }

func (f Undecided) Error() string {
	blocked := ""
	if f.BlockedFor != "" {
		blocked = ", blocked for " + f.BlockedFor + " so far"
	}
	return fmt.Sprintf("node %s is still in READY%s, and holds %v", f.Node, blocked, f.Locks)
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
