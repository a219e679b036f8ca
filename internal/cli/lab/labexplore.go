package lab

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/lab"
	"weensydb/sim"
)

type labExploreCommand struct {
	scenarioName
	Crashes  int `env:"-" default:"0" placeholder:"N" help:"Nodes that crash and restart, after anything they do."`
	Timeouts int `env:"-" default:"0" placeholder:"N" help:"Timers that run out, however early."`
	Losses   int `env:"-" default:"0" placeholder:"N" help:"Messages that are lost."`
	Repeats  int `env:"-" default:"0" placeholder:"N" help:"Messages that come twice."`
	States   int `env:"-" default:"1000000" placeholder:"N" help:"End after so many."`
	traceFile
}

func (*labExploreCommand) Help() string {
	return `Every order in which messages can arrive is played, and with faults every place where they can happen: up to so many in one run. States that are the same are gone on from once. Nobody dies for good, and no disk lies; what has to be so in the end is judged where no timer is set any more.

  weensydb lab explore two-phase-commit/fault-free --crashes 1 --timeouts 1

The violation that is nearest to the beginning is told, step by step, and shown as by run if --format or --out is given.

Exit code 1 says that there is a violation which the scenario does not declare.`
}

func (c *labExploreCommand) Run(s *session.Session) error {
	one, err := c.find()
	if err != nil {
		return err
	}
	if min(c.Crashes, c.Timeouts, c.Losses, c.Repeats) < 0 || c.States < 1 {
		return exit.Misused("numbers of faults begin at 0, and that of states at 1")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	r := c.explore(ctx, s, one)
	all := map[bool]string{true: "these are all", false: "there are more"}[r.Complete]
	fmt.Fprintf(s.Stdout, "%s: %s states, and %s; the farthest is %d steps away\n", one.Name, number(r.States), all, r.Deepest)
	if r.Failure == nil && ctx.Err() != nil {
		return exit.Refused("interrupted")
	}
	verdict := lab.Judge(r.Failure)
	switch {
	case r.Failure == nil && !r.Complete:
		return s.Say("no violation so far", nil)
	case r.Failure == nil && one.World.Expect != "":
		return s.Say(fmt.Sprintf("no violation with these faults; 'weensydb lab run %s' shows the one that it declares", one.Name), nil)
	case r.Failure == nil:
		return s.Say(verdict.String(), nil)
	case c.Format != "" || c.Out != "":
		err = c.show(s, one, r.Failure.Trace(one.World), verdict)
	default:
		err = s.Say(fmt.Sprintf("  %s\n%v", strings.Join(r.Failure.Path, "\n  "), verdict), nil)
	}
	if err == nil && r.Failure.Invariant != one.World.Expect {
		err = exit.Refused("%s is declared %s, within its failure model", one.Name, one.Outcome())
	}
	return err
}

// explore shows how far it is: nobody knows how many states there are.
func (c *labExploreCommand) explore(ctx context.Context, s *session.Session, one *lab.Scenario) sim.Explored {
	bar := progress.New(one.Name, s.Stderr, slog.New(slog.DiscardHandler))
	bar.Items = true
	defer bar.End()
	faults := sim.Bounds{Crashes: c.Crashes, Timeouts: c.Timeouts, Losses: c.Losses, Repeats: c.Repeats}
	return one.Explore(ctx, faults, c.States, func(r sim.Explored) {
		bar.Doing = fmt.Sprintf("%s: %s states", one.Name, number(r.States))
		bar.Show(int64(r.States), int64(c.States))
	})
}
