package sim

import (
	"fmt"
	"strings"
	"time"

	"weensydb/machine"
)

// Verb is what a Fault does.
type Verb string

// The verbs, each with a line of a Script.
const (
	Lose   Verb = "lose"   // lose 1->2 REQUEST 1           the first REQUEST from 1 to 2 is lost
	Delay  Verb = "delay"  // delay 1->2 REQUEST 1 by 5ms   it comes so much later
	Repeat Verb = "repeat" // repeat 1->2 REQUEST 1 by 5ms  it comes again, so much later
	Crash  Verb = "crash"  // crash 2 at 12ms for 20ms      2 is down, for ever if no time is given
	Pause  Verb = "pause"  // pause 2 at 12ms for 20ms      2 stands still, and knows nothing of it
	Cut    Verb = "cut"    // cut 1,2<->3 at 12ms for 20ms  what is sent between them is lost
	Clog   Verb = "clog"   // clog 1->* at 12ms for 20ms    what 1 sends is held back till the end
	Drift  Verb = "drift"  // drift 2 by -10%               the clock of 2 is slow
	Lie    Verb = "lie"    // lie 2 at 0s for 20ms          the disk of 2 only pretends to sync
)

// effect is what a node does, one after the other. It can crash after each:
// crash 2 after send 3 for 20ms, or after send REPLY 1.
type effect int

const (
	onEvent   effect = iota // it has taken an event, and done nothing
	onPersist               // a record is in the log, and those of the same step after it are torn
	onSend                  // a message has left
	onNotify                // the program was told
	effects
)

var effectNames = [effects]string{"event", "persist", "send", "notify"}

// stepName is the preferred name of onEvent, because "event" suggests a row of the trace. A Fault
// keeps the name that its script used.
const stepName = "step"

// countsSteps reports whether f is a crash after a number of its node's steps.
func (f Fault) countsSteps() bool {
	return f.Do == Crash && (f.What == stepName || f.What == onEvent.String())
}

// String returns the name of the effect in a Script.
func (e effect) String() string { return effectNames[e] }

// Fault is a line of a Script.
type Fault struct {
	Do Verb
	// From is the node. Of Lose, Delay and Repeat, the sender. Of Cut and Clog, who
	// can send nothing: names with commas between, or * for all.
	From string
	To   string // likewise, who does not receive; else empty
	Both bool   // of Cut and Clog: neither do the others
	// What is the kind of message; of Crash, an effect, or empty if it has a time.
	What  string
	Count int           // of What, from 1
	At    time.Duration // if it has a time
	// For is how long it lasts, 0 for ever. Of Delay and Repeat, how much later.
	For   time.Duration
	Drift float64 // how much faster the clock is, in percent
	// Row, if not 0, takes the place of At in a Crash, Pause or Cut: the fault begins after
	// the row with this number in the trace.
	Row int
}

func (f Fault) node() machine.NodeID { return machine.NodeID(f.From) }

// String returns the line of a Script, in the form that Parse knows.
func (f Fault) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s", f.Do, f.From)
	switch {
	case f.Both:
		b.WriteString("<->" + f.To)
	case f.To != "":
		b.WriteString("->" + f.To)
	}
	switch f.Do {
	case Lose, Delay, Repeat:
		fmt.Fprintf(&b, " %s %d", f.What, f.Count)
		if f.Do != Lose {
			fmt.Fprintf(&b, " by %v", f.For)
		}
		return b.String()
	case Drift:
		fmt.Fprintf(&b, " by %v%%", f.Drift)
		return b.String()
	}
	switch {
	case f.What != "":
		fmt.Fprintf(&b, " after %s %d", f.What, f.Count)
	case f.Row > 0:
		fmt.Fprintf(&b, " after row %d", f.Row)
	default:
		fmt.Fprintf(&b, " at %v", f.At)
	}
	if f.For > 0 {
		fmt.Fprintf(&b, " for %v", f.For)
	}
	return b.String()
}

// Script is the faults of a run.
type Script []Fault

// String returns the Script as text, a line for each fault, that Parse reads.
func (s Script) String() string {
	var b strings.Builder
	for _, f := range s {
		b.WriteString(f.String() + "\n")
	}
	return b.String()
}
