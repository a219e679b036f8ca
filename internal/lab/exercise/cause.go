package exercise

import (
	"slices"

	"weensydb/machine"
	"weensydb/trace"
)

// A cause is the mistake that most often violates an invariant in some circumstances. It blames a role
// only if the trace shows that role misbehaving; an injected fault is no evidence. Otherwise it
// lists the rules to check.
type cause struct {
	invariant string
	when      func(evidence) bool // nil: always
	sentence  string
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

// evidence is the smallest failing run.
type evidence struct {
	run     *run
	steps   []*reaction
	crashes []trace.Event
}

// A reaction is an event that a node has handled, with the effects that took place.
type reaction struct {
	trace.Event
	origin  *reaction // that sent the message, if the event is one
	logged  bool
	sent    []*trace.Message
	notices []string
}

func newEvidence(r *run, events []trace.Event) evidence {
	e := evidence{run: r}
	origins := map[uint64]*reaction{}
	for _, event := range events {
		switch event.Kind {
		case trace.Crash:
			e.crashes = append(e.crashes, event)
		case trace.Start, trace.Command, trace.Timer:
			e.steps = append(e.steps, &reaction{Event: event})
		case trace.Receive:
			e.steps = append(e.steps, &reaction{Event: event, origin: origins[event.Message.ID]})
		case trace.Persist:
			e.last().logged = true
		case trace.Send:
			e.last().sent = append(e.last().sent, event.Message)
			origins[event.Message.ID] = e.last()
		case trace.Notify:
			e.last().notices = append(e.last().notices, event.Text)
		}
	}
	return e
}

// last returns the latest step, which is the one that violates a safety invariant.
func (e evidence) last() *reaction { return e.steps[len(e.steps)-1] }

func (e evidence) has(match func(*reaction) bool) bool { return slices.ContainsFunc(e.steps, match) }

// first returns a node's first step that matches, or nil.
func (e evidence) first(id machine.NodeID, match func(*reaction) bool) *reaction {
	for _, s := range e.steps {
		if s.Node == id && match(s) {
			return s
		}
	}
	return nil
}

// report returns the step in which a node first gives a notice, or nil.
func (e evidence) report(id machine.NodeID, notice string) *reaction {
	return e.first(id, func(s *reaction) bool { return slices.Contains(s.notices, notice) })
}

// crashedBetween reports whether the node of one step has crashed after it, and before another.
func (e evidence) crashedBetween(from, to *reaction) bool {
	return slices.ContainsFunc(e.crashes, func(c trace.Event) bool {
		return c.Node == from.Node && from.Seq < c.Seq && c.Seq < to.Seq
	})
}

func (s *reaction) receives(name string) bool { return s.Message != nil && s.Message.Kind == name }

func (s *reaction) sends(name string) bool {
	return slices.ContainsFunc(s.sent, func(m *trace.Message) bool { return m.Kind == name })
}

// sameContent reports whether two messages exist, and have the same sender, name and body.
func sameContent(a, b *trace.Message) bool {
	return a != nil && b != nil && a.From == b.From && a.Kind == b.Kind && a.Body == b.Body
}
