package threads

import (
	"context"
	"fmt"
	"strings"
)

// Report is the result of running a Program on goroutines.
type Report struct {
	Rounds    int       // that ran to completion or to a violation
	Retries   int       // in all rounds
	Peaks     []Peak    // in all rounds
	Total     string    // the final sum of the last round, if all its threads finished
	Graph     Graph     // of the last round
	Violation Violation // of the last round
}

// Peak is the highest value that was observed for a Limit.
type Peak struct {
	Limit
	Value int
}

// Run executes the program on goroutines, round after round, until an invariant is violated,
// the rounds are done, or ctx is. No goroutine outlives it, even after a deadlock.
func (p *Program) Run(ctx context.Context, rounds int) Report {
	var report Report
	for _, l := range p.limits {
		report.Peaks = append(report.Peaks, Peak{Limit: l})
	}
	for report.Rounds < rounds && report.Violation == (Violation{}) && ctx.Err() == nil {
		r, completed := p.runRound(ctx)
		if !completed && r.violation == (Violation{}) {
			break // cancelled
		}
		report.add(r, completed)
	}
	return report
}

func (report *Report) add(r *round, completed bool) {
	report.Rounds++
	report.Retries += int(r.retries.Load())
	report.Total, report.Graph, report.Violation = "", r.deadlocked, r.violation
	for i, peak := range report.Peaks {
		report.Peaks[i].Value = max(peak.Value, r.peaks[peak.Limit])
		if worst := peak.check(r.peaks[peak.Limit]); worst.Invariant == r.violation.Invariant {
			report.Violation = worst
		}
	}
	if completed {
		total, ok := r.program.total.check(func(v Var) int { return r.load(int(v)) })
		report.Total, report.Graph = total.Error(), r.graph(r.program)
		if !ok && r.violation == (Violation{}) {
			report.Violation = Violation{r.program.total.invariant, report.Total}
		}
	}
}

// String returns the measurements as lines.
func (report Report) String() string {
	var b strings.Builder
	if report.Total != "" {
		fmt.Fprintln(&b, report.Total)
	}
	for _, peak := range report.Peaks {
		fmt.Fprintf(&b, "%s: peak %d, allowed %d\n", peak.quantity, peak.Value, peak.max)
	}
	if report.Retries > 0 {
		fmt.Fprintf(&b, "retries in all rounds: %d\n", report.Retries)
	}
	return b.String() + report.Graph.String()
}
