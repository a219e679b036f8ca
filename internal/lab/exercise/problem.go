package exercise

import (
	"fmt"

	"weensydb/trace"
)

// A Verdict is a way in which a solution fails.
type Verdict string

// The verdicts.
const (
	Red              Verdict = "red"     // it violates safety
	Blocked          Verdict = "blocked" // it violates liveness
	DoesNotStart     Verdict = "does not start"
	Crashes          Verdict = "crashes"
	Hangs            Verdict = "hangs"
	TooSlow          Verdict = "too slow"
	Floods           Verdict = "floods"
	Invalid          Verdict = "invalid reply"
	NotDeterministic Verdict = "not deterministic"
)

// A Problem says why a solution fails. Its texts may hold any bytes from the solution.
type Problem struct {
	Verdict Verdict
	Reason  string
	Cause   string       // a sentence that suggests the mistake
	Event   string       // that the program could not answer; may be empty
	Stderr  string       // the end of what the program printed in Run; may be empty
	Run     *trace.Trace // the smallest failing run that was found; may be nil
}

func problem(v Verdict, format string, args ...any) *Problem {
	return &Problem{Verdict: v, Reason: fmt.Sprintf(format, args...), Cause: v.likelyCause()}
}

// String returns the verdict and its reason.
func (p *Problem) String() string { return string(p.Verdict) + ": " + p.Reason }
