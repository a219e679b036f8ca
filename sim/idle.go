package sim

import (
	"fmt"
	"slices"

	"weensydb/trace"
)

// IdleFault is a fault that had no effect on a run.
type IdleFault struct {
	Fault  Fault
	Reason string
}

// IdleFaults plays a run, and returns the faults of the script that never began or found
// nothing to act on.
func (s *Scenario) IdleFaults(seed uint64, script Script) []IdleFault {
	w := NewWorld(s)
	w.Replay(seed, script, trace.NewRecorder(trace.Header{}))
	var idle []IdleFault
	for i, f := range script {
		if reason := w.whyIdle(i); reason != "" {
			idle = append(idle, IdleFault{f, reason})
		}
	}
	return idle
}

// whyIdle returns why a fault of the last recorded run had no effect, or nothing.
func (w *World) whyIdle(number int) string {
	f := w.script[number]
	rows, at, began := w.Onset(number)
	switch {
	case !began && (f.Do == Lose || f.Do == Delay || f.Do == Repeat):
		sent := 0
		for _, e := range w.recorder.Events {
			if m := e.Message; e.Kind == trace.Send && string(m.From) == f.From && string(m.To) == f.To && m.Kind == f.What {
				sent++
			}
		}
		return fmt.Sprintf("no such message was sent; the number counts the %s messages from %s to %s, and the run has %d", f.What, f.From, f.To, sent)
	case !began && f.countsSteps():
		return fmt.Sprintf("the run ended before that point; the number counts the steps of node %s, which took %d; for a row of the trace, write 'after row %d'",
			f.From, w.node(f.node()).done[onEvent], f.Count)
	case !began:
		return "the run ended before that point"
	}
	later := w.recorder.Events[rows:]
	during := func(match func(trace.Event) bool) bool {
		return slices.ContainsFunc(later, func(e trace.Event) bool { return (f.For == 0 || e.Time < at+f.For) && match(e) })
	}
	switch f.Do {
	case Cut, Clog:
		if !during(func(e trace.Event) bool {
			return e.Kind == trace.Send && f.severs(string(e.Message.From), string(e.Message.To))
		}) {
			return "no message was sent on these links in that time"
		}
	case Lie:
		// A write that a crash interrupts is not in the trace.
		torn := slices.ContainsFunc(w.script, func(c Fault) bool { return c.Do == Crash && c.From == f.From && c.What == onPersist.String() })
		if !torn && !during(func(e trace.Event) bool { return e.Kind == trace.Persist && e.Node == f.node() }) {
			return fmt.Sprintf("lie only disables fsync, and the trace has no forced write of node %s in that time", f.From)
		}
		if !slices.ContainsFunc(later, func(e trace.Event) bool { return e.Kind == trace.Crash && e.Node == f.node() }) {
			return fmt.Sprintf("lie only disables fsync, and node %s did not crash afterwards", f.From)
		}
	}
	return ""
}
