package lab

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/lab"
	"weensydb/internal/lab/threads"
	"weensydb/sim"
	"weensydb/trace"
)

// goroutineFlags are the flags of lab run for real goroutines.
type goroutineFlags struct {
	Goroutines bool          `env:"-" help:"Run a sync, mailbox, philosophers or pass-the-ball scenario on real goroutines instead of the simulator."`
	Rounds     int           `env:"-" default:"100" placeholder:"N" help:"With --goroutines: stop after this many rounds without a violation."`
	TimeLimit  time.Duration `env:"-" default:"10s" placeholder:"D" help:"With --goroutines: stop after this time."`
}

// checkFlags rejects the flags of the simulator with --goroutines, and those of goroutines without it.
func (g goroutineFlags) checkFlags(parsed *kong.Context) error {
	for _, element := range parsed.Path {
		switch flag := element.Flag; {
		case flag == nil:
		case g.Goroutines && slices.Contains([]string{"seed", "fault", "all", "format", "out"}, flag.Name):
			return exit.Misused("--%s cannot be used with --goroutines: only a simulated run has a seed, faults and a trace", flag.Name)
		case !g.Goroutines && slices.Contains([]string{"rounds", "time-limit"}, flag.Name):
			return exit.Misused("--%s requires --goroutines", flag.Name)
		}
	}
	if g.Rounds < 1 || g.TimeLimit <= 0 {
		return exit.Misused("--rounds and --time-limit must be positive")
	}
	return nil
}

func (g goroutineFlags) runGoroutines(s *session.Session, one *lab.Scenario) error {
	example, ok := threads.Examples[one.Name]
	if !ok {
		return exit.Misused("%s cannot run on goroutines; only the sync, mailbox, philosophers and pass-the-ball scenarios can", one.Name)
	}
	interrupt, stop := exit.NotifyStop()
	defer stop()
	ctx, cancel := context.WithTimeout(interrupt, g.TimeLimit)
	defer cancel()
	report := example.New(example.Large).Run(ctx, g.Rounds)
	found := report.Violation
	if found.Invariant == "" && interrupt.Err() != nil {
		return exit.Refused("interrupted")
	}
	if report.Rounds == 0 {
		return exit.Refused("no round finished within %v: raise --time-limit", g.TimeLimit)
	}
	verdict := "green: no violation in these rounds"
	if found.Invariant != "" {
		verdict = lab.Judge(&sim.Failure{Invariant: found.Invariant, Reason: found.Reason}).String()
	}
	heading := fmt.Sprintf("%s: %d goroutines, %s iterations each, round %s of %s",
		one.Name, example.Large.Threads, number(example.Large.Times), number(report.Rounds), number(g.Rounds))
	switch err := s.Say(fmt.Sprintf("%s\n%v%s", heading, report, verdict), nil); {
	case err != nil || found.Invariant == example.Violates:
		return err
	case found.Invariant == "":
		return exit.Refused("%s is declared %s, but no round showed the violation: raise --rounds or --time-limit", one.Name, one.Outcome())
	}
	return exit.Refused("%s is declared %s, but had a different result", one.Name, one.Outcome())
}

// threadSummary returns the schedule, retries and lock-order graph of a simulated run, or nothing
// if the scenario is not about threads.
func threadSummary(one *lab.Scenario, run trace.Trace) string {
	if _, ok := threads.Examples[one.Name]; !ok {
		return ""
	}
	return threads.Schedule(run) + "\n" + threads.Summary(run)
}
