package lab

import (
	"context"
	"fmt"
	"strings"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/lab"
	"weensydb/sim"
)

type labExploreCommand struct {
	scenarioName
	Crashes  int `env:"-" default:"0" placeholder:"N" help:"Maximum crashes with restart in one run, tried after every action."`
	Timeouts int `env:"-" default:"0" placeholder:"N" help:"Maximum timeouts in one run, which may fire early."`
	Losses   int `env:"-" default:"0" placeholder:"N" help:"Maximum lost messages in one run."`
	Repeats  int `env:"-" default:"0" placeholder:"N" help:"Maximum duplicated messages in one run."`
	States   int `env:"-" default:"1000000" placeholder:"N" help:"Stop after this many states."`
	traceFile
}

func (*labExploreCommand) Help() string {
	return `Explores every order of message delivery and every placement of the given numbers of faults. Identical states are expanded once. Crashed nodes always restart, and fsync is reliable. Liveness is checked in states with no pending timer; a warning says if there were none. Scenarios that depend on timing are refused.

  weensydb lab explore two-phase-commit/fault-free --crashes 1 --timeouts 1

A protocol with heartbeats has millions of states; such a search ends at --states, after minutes.

Prints the shortest path to a violation. With --format or --out, writes it as a trace, like 'lab run'.

Exits with code 1 if it finds a violation that the scenario does not declare.`
}

func (c *labExploreCommand) Run(s *session.Session) error {
	one, err := c.find()
	if err != nil {
		return err
	}
	if one.Unexplorable != "" {
		return exit.Misused("%s cannot be explored, because %s; use 'weensydb lab check %[1]s'", one.Name, one.Unexplorable)
	}
	if min(c.Crashes, c.Timeouts, c.Losses, c.Repeats) < 0 || c.States < 1 {
		return exit.Misused("fault counts must not be negative, and --states must be at least 1")
	}
	if warning := one.Protocol.ExploreWarning; warning != "" {
		fmt.Fprintf(s.Stderr, "weensydb: %s\n", warning)
	}
	ctx, stop := exit.NotifyStop()
	defer stop()
	r := c.explore(ctx, s, one)
	all := map[bool]string{true: "search complete", false: "search incomplete"}[r.Complete]
	fmt.Fprintf(s.Stdout, "%s: %s states, %s, maximum depth %d\n", one.Name, number(r.States), all, r.Deepest)
	if r.Failure == nil && ctx.Err() != nil {
		return exit.Refused("interrupted")
	}
	if r.Failure == nil && r.Stalled {
		fmt.Fprintf(s.Stderr, "weensydb: liveness was not checked, because every explored run ended with a timer pending; "+
			"raise --timeouts (now %d) to let timers fire, or use 'weensydb lab check %s' if they are periodic\n", c.Timeouts, one.Name)
	}
	verdict := lab.Judge(r.Failure)
	switch {
	case r.Failure == nil && !r.Complete:
		return s.Say("no violation so far", nil)
	case r.Failure == nil && one.World.Expect != "":
		return s.Say(fmt.Sprintf("no violation with these faults; 'weensydb lab run %s' shows the declared one, and --crashes, --timeouts, --losses and --repeats add faults", one.Name), nil)
	case r.Failure == nil:
		return s.Say(verdict.String(), nil)
	case c.Format != "" || c.Out != "":
		err = c.show(s, one, r.Failure.Trace(one.World), verdict, true)
	default:
		err = s.Say(c.path(one, r.Failure)+verdict.String(), nil)
	}
	if err == nil && r.Failure.Invariant != one.World.Expect {
		err = exit.Refused("%s is declared %s within its failure model, but has an undeclared violation", one.Name, one.Outcome())
	}
	return err
}

// path returns the steps to a violation, as lines. The schedule of threads is easier to read
// than their messages, but does not show faults.
func (c *labExploreCommand) path(one *lab.Scenario, f *sim.Failure) string {
	if c.Crashes+c.Losses+c.Repeats == 0 {
		if summary := threadSummary(one, f.Trace(one.World)); summary != "" {
			return summary
		}
	}
	return fmt.Sprintf("  %s\n", strings.Join(f.Path, "\n  "))
}

// explore shows how far it is: nobody knows how many states there are.
func (c *labExploreCommand) explore(ctx context.Context, s *session.Session, one *lab.Scenario) sim.Explored {
	bar := progress.NewBar(one.Name, s.Stderr)
	bar.Items = true
	defer bar.End()
	faults := sim.Bounds{Crashes: c.Crashes, Timeouts: c.Timeouts, Losses: c.Losses, Repeats: c.Repeats}
	return one.Explore(ctx, faults, c.States, func(r sim.Explored) {
		bar.Doing = fmt.Sprintf("%s: %s states", one.Name, number(r.States))
		bar.Show(int64(r.States), int64(c.States))
	})
}
