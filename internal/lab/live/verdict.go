package live

import (
	"errors"
	"slices"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/readable"
	"weensydb/lab"
	"weensydb/sim"
)

// A verdict tells the page how the run of a lesson has failed. course/verdict.js formats it.
type verdict struct {
	Outcome   lab.Outcome `json:"outcome"`
	Invariant string      `json:"invariant"`
	Reason    string      `json:"reason"` // as lab run prints it

	// Kind and Facts are set if the invariant has returned a finding.
	Kind  string          `json:"kind,omitempty"`
	Facts finding.Finding `json:"facts,omitempty"`
}

// lessonVerdict returns nil if all invariants hold.
func (r *run) lessonVerdict() *verdict {
	if r.failure == nil {
		return nil
	}
	v := &verdict{
		Outcome:   r.verdict.Outcome,
		Invariant: readable.WithoutCode(r.failure.Invariant),
		Reason:    r.failure.Reason,
	}
	if errors.As(r.cause, &v.Facts) {
		v.Kind = v.Facts.Kind()
	}
	return v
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
