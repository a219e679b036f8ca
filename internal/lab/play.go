package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"weensydb/internal/lab/readable"
	"weensydb/sim"
	"weensydb/trace"
)

// confirmation is how many times as long as its scenario a run must stay blocked to be reported so.
const confirmation = 4

// maxWait limits the steps of a run that waits for a fault beyond its scenario's LastHeal.
const maxWait = 10_000

// A Run is a scenario that has been played with a seed and a script.
type Run struct {
	Verdict Verdict
	Trace   trace.Trace
	World   *sim.World   // at the end of the trace
	Failure *sim.Failure // nil if all invariants hold
	Cause   error        // what the violated invariant has returned
	Caveat  string       // the end of the reason, if temporary faults have outlasted the run

	played *sim.Scenario
}

// Play runs the scenario and judges the result. The terminal, the served pages and the exported site all show
// these runs. It returns an error if the trace has more than maxEvents events, or if ctx ends first.
//
// The scenario's End and Done are chosen for its own faults, and other faults may need more time. So a run is
// replaced by a longer one in these cases:
//   - It ends before a temporary fault does, and waiting for that takes at most maxWait steps.
//   - It is green, but its faults lead to a violation if Done is ignored.
//   - It is blocked, but ends differently with a later End.
func (s *Scenario) Play(ctx context.Context, seed uint64, script sim.Script, maxEvents int) (*Run, error) {
	stop := func(_ *sim.World, events []trace.Event) bool { return len(events) > maxEvents || ctx.Err() != nil }
	run := record(s.World, seed, script, stop)
	isProvisional := func() bool { return run.Verdict.Outcome != Red && !stop(run.World, run.Trace.Events) }
	confirm := func(longer *sim.Scenario) {
		interruptible := stopping(longer, func(*sim.World) bool { return ctx.Err() != nil })
		if Judge(sim.NewWorld(interruptible).Replay(seed, script, nil)).Outcome != run.Verdict.Outcome {
			run = record(longer, seed, script, stop)
		}
	}
	await := func() {
		if !isProvisional() || len(run.unhealed()) == 0 {
			return
		}
		if waiting, ok := awaitingFaults(run.played, seed, script); ok {
			run = record(waiting, seed, script, stop)
		}
	}
	await()
	if isProvisional() && run.Verdict.Outcome == Green && disturbed(s.World, run.World) {
		confirm(Adapt(run.played, func(s *sim.Scenario) { s.Done = nil }))
		if run.Verdict.Outcome == Blocked {
			await() // a fault may have begun only in that run
		}
	}
	if isProvisional() && run.Verdict.Outcome == Blocked {
		confirm(Extend(run.played, confirmation))
	}
	if isProvisional() {
		run.noteUnhealed()
	}
	switch {
	case len(run.Trace.Events) > maxEvents:
		return nil, fmt.Errorf("with these faults the run exceeds the limit of %d events", maxEvents)
	case ctx.Err() != nil:
		return nil, errors.New("with these faults the run takes too long")
	}
	return run, nil
}

// unhealed returns the temporary faults that are still in effect at the end of the run.
func (r *Run) unhealed() (faults sim.Script) {
	for i, f := range r.World.Script() {
		_, began, hasBegun := r.World.Onset(i)
		if hasBegun && began+f.For > r.World.Now() {
			faults = append(faults, f)
		}
	}
	return faults
}

// noteUnhealed sets Caveat, and adds it to each form of the verdict.
func (r *Run) noteUnhealed() {
	for _, f := range r.unhealed() {
		r.Caveat += fmt.Sprintf("; the run ended before '%s' did", f)
	}
	r.Verdict.Why += r.Caveat
	if r.Failure != nil {
		r.Failure.Reason += r.Caveat
		r.Trace.Events[len(r.Trace.Events)-1].Text += r.Caveat
	}
}

// awaitingFaults returns a copy of s that waits for the end of every fault, and whether that is within maxWait.
func awaitingFaults(s *sim.Scenario, seed uint64, script sim.Script) (*sim.Scenario, bool) {
	s = Adapt(s, func(s *sim.Scenario) { s.LastHeal = math.MaxInt64 })
	isTooLong := func(w *sim.World) bool { return w.Tally().Steps > maxWait }
	w := sim.NewWorld(stopping(s, isTooLong))
	w.Replay(seed, script, nil)
	return s, !isTooLong(w)
}

// Repeat plays the run again, and calls observe between its steps with the events so far.
func (r *Run) Repeat(observe func(*sim.World, []trace.Event)) {
	record(r.played, r.Trace.Seed, r.World.Script(), func(w *sim.World, events []trace.Event) bool {
		observe(w, events)
		return false
	})
}

// IdleFaults returns the faults that had no effect on the run.
func (r *Run) IdleFaults() []sim.IdleFault {
	return stopping(r.played, func(*sim.World) bool { return false }).IdleFaults(r.Trace.Seed, r.World.Script())
}

// Page returns the trace of a run with this verdict as the web pages show it. They tell a blocked run from a red
// one by the kind of its last event.
func (s *Scenario) Page(t trace.Trace, v Verdict) trace.Trace {
	t = readable.Page(s.Protocol.Name, t)
	if v.Outcome == Blocked {
		t.Events[len(t.Events)-1].Kind = trace.Blocked
	}
	return t
}

// record plays s once. The run also ends when stop returns true.
func record(s *sim.Scenario, seed uint64, script sim.Script, stop func(*sim.World, []trace.Event) bool) *Run {
	header := trace.Header{Title: s.Title, Seed: seed, Nodes: s.Nodes, Script: script.String(), Expected: s.Expect}
	recorder := trace.NewRecorder(header)
	run := &Run{played: s}
	s = Adapt(s, func(s *sim.Scenario) { s.Invariants = keepingCause(s.Invariants, &run.Cause) })
	run.World = sim.NewWorld(stopping(s, func(w *sim.World) bool { return stop(w, recorder.Events) }))
	run.Failure = run.World.Replay(seed, script, recorder)
	run.Verdict = Judge(run.Failure)
	run.Trace = recorder.Trace
	return run
}

// Adapt returns a copy of s to which change has been applied. It is also applied to a copy of each instance.
func Adapt(s *sim.Scenario, change func(*sim.Scenario)) *sim.Scenario {
	adapted := *s
	change(&adapted)
	if s.Instance != nil {
		adapted.Instance = func(w *sim.World, seed uint64) (*sim.Scenario, func()) {
			instance, release := s.Instance(w, seed)
			return Adapt(instance, change), release
		}
	}
	return &adapted
}

// Extend returns a copy of s whose End is factor times as late.
func Extend(s *sim.Scenario, factor time.Duration) *sim.Scenario {
	return Adapt(s, func(s *sim.Scenario) { s.End = factor * cmp.Or(s.End, time.Second) })
}

// stopping returns a copy of s whose runs also end when stop returns true, even if a fault has yet to heal.
// stop is called before each event.
func stopping(s *sim.Scenario, stop func(*sim.World) bool) *sim.Scenario {
	return Adapt(s, func(s *sim.Scenario) {
		done := s.Done
		s.Done = func(w *sim.World) bool { return stop(w) || done != nil && !w.Healing() && done(w) }
	})
}

// keepingCause returns a copy of the invariants whose checks of the world store their error in cause.
// A sim.Failure has only the text of that error.
func keepingCause(invariants []sim.Invariant, cause *error) []sim.Invariant {
	keep := func(check func(*sim.World) error) func(*sim.World) error {
		if check == nil {
			return nil
		}
		return func(w *sim.World) error {
			*cause = check(w) // a run ends at its first error
			return *cause
		}
	}
	invariants = slices.Clone(invariants)
	for i, invariant := range invariants {
		invariants[i].Always = keep(invariant.Always)
		invariants[i].Finally = keep(invariant.Finally)
	}
	return invariants
}
