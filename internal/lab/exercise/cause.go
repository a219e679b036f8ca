package exercise

import (
	"slices"

	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// A cause is the mistake that most often violates an invariant in some circumstances.
type cause struct {
	invariant string
	when      func(evidence) bool // nil: always
	sentence  string
}

// evidence is the smallest failing run. It has only the faults that the failure needs.
type evidence struct {
	script sim.Script
	events []trace.Event
}

// likelyCause returns the sentence of the first cause that fits.
func likelyCause(causes []cause, invariant string, e evidence) string {
	for _, c := range causes {
		if c.invariant == invariant && (c.when == nil || c.when(e)) {
			return c.sentence
		}
	}
	return ""
}

// likelyCause returns the sentence for a verdict that is not about an invariant.
func (v Verdict) likelyCause() string {
	switch v {
	case DoesNotStart:
		return "The solution has a syntax or import error, or the command does not run it."
	case Crashes:
		return "A handler fails on this event, often because a field is not yet set or a message is unexpected."
	case Hangs:
		return "A handler loops or waits for something, but it must return and let a later event continue the work."
	case TooSlow:
		return "The machine is busy, or the state grows with every event."
	case Floods:
		return "The solution repeats something without end, such as an answer to an answer."
	case Invalid:
		return "A name or a node ID is wrong, or the program prints something besides its replies."
	case NotDeterministic:
		return "A handler uses a global variable, or the order of a map or a set."
	}
	return ""
}

func (e evidence) has(verb sim.Verb) bool {
	return slices.ContainsFunc(e.script, func(f sim.Fault) bool { return f.Do == verb })
}

func hasNoFault(e evidence) bool   { return len(e.script) == 0 }
func hasCrash(e evidence) bool     { return e.has(sim.Crash) }
func hasDuplicate(e evidence) bool { return e.has(sim.Repeat) }
func hasLoss(e evidence) bool      { return e.has(sim.Lose) || e.has(sim.Cut) }

// crashedAfter reports whether a node has crashed after an event of this kind and text.
func (e evidence) crashedAfter(id machine.NodeID, kind trace.Kind, text string) bool {
	return e.crashedFrom(id, e.index(id, kind, text))
}

// crashedAfterSending reports whether the sender of a message has crashed since.
func (e evidence) crashedAfterSending(m *trace.Message) bool {
	send := slices.IndexFunc(e.events, func(event trace.Event) bool { return event.Kind == trace.Send && event.Message.ID == m.ID })
	return e.crashedFrom(m.From, send)
}

// crashedFrom reports whether a node has crashed from the event with index i on, if there is one.
func (e evidence) crashedFrom(id machine.NodeID, i int) bool {
	return i >= 0 && slices.ContainsFunc(e.events[i:], func(later trace.Event) bool { return later.Node == id && later.Kind == trace.Crash })
}

// reports returns whether a node gives a notice.
func (e evidence) reports(id machine.NodeID, notice string) bool {
	return e.index(id, trace.Notify, notice) >= 0
}

// index returns that of a node's first event of this kind and text, or -1.
func (e evidence) index(id machine.NodeID, kind trace.Kind, text string) int {
	return slices.IndexFunc(e.events, func(event trace.Event) bool { return event.Node == id && event.Kind == kind && event.Text == text })
}

// countsDuplicate reports whether the second copy of a message has changed a node's state, although
// the node has not restarted since the first.
func countsDuplicate(e evidence) bool {
	received := map[machine.NodeID][]uint64{}
	for _, event := range e.events {
		switch event.Kind {
		case trace.Start:
			received[event.Node] = nil
		case trace.Receive:
			if event.State != nil && slices.Contains(received[event.Node], event.Message.ID) {
				return true
			}
			received[event.Node] = append(received[event.Node], event.Message.ID)
		}
	}
	return false
}
