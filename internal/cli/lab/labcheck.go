package lab

import (
	"context"
	"fmt"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/load"
	"weensydb/internal/lab"
	"weensydb/sim"
)

// everyScenario is the name that means all of them.
const everyScenario = "all"

type labCheckCommand struct {
	Name  string `arg:"" name:"NAME" words:"all,SCENARIOS" help:"Scenario name, such as ricart-agrawala/dead-peer, or 'all'."`
	Seeds int    `env:"-" default:"1000" placeholder:"N" help:"Number of runs."`
	Seed  uint64 `env:"-" default:"1" placeholder:"N" help:"Random seed of the first run."`
}

func (*labCheckCommand) Help() string {
	return `Each run's seed selects faults within the scenario's failure model. The first run that violates an invariant is reduced to the faults it needs, and printed with a command that reproduces it.

Exits with code 0 if every scenario has its declared result: no violation for a green one, and the declared violation for the others.`
}

func (c *labCheckCommand) Run(s *session.Session) error {
	if c.Seeds < 1 {
		return exit.Misused("--seeds %d: must be at least 1", c.Seeds)
	}
	names := []string{c.Name}
	if c.Name == everyScenario {
		names = lab.Names()
	}
	ctx, stop := exit.NotifyStop()
	defer stop()
	wrong := 0
	for _, name := range names {
		one, err := scenarioName{name}.find()
		if err != nil {
			return err
		}
		if err := c.check(ctx, s, one); err != nil {
			s.Report(err)
			wrong++
		}
		if ctx.Err() != nil {
			break
		}
	}
	if wrong > 0 {
		return &exit.Failure{Code: exit.CodeRefused} // it has been told
	}
	return nil
}

// check plays the runs of one scenario, and prints what they gave.
func (c *labCheckCommand) check(ctx context.Context, s *session.Session, one *lab.Scenario) error {
	bar := progress.NewBar(one.Name, s.Stderr)
	bar.Items = true
	search := sim.Search{Scenario: one.World, First: c.Seed, Runs: c.Seeds, Count: true, States: true}
	search.Progress = func(r sim.Result) {
		bar.Doing = fmt.Sprintf("%s: %s", one.Name, summary(r))
		bar.Show(int64(r.Runs), int64(c.Seeds))
	}
	r := search.Run(ctx)
	bar.End()
	report := fmt.Sprintf("%s, %s: %s", one.Name, one.Outcome(), summary(r))
	if r.First != nil {
		report += fmt.Sprintf("\n  %v\n  %s", lab.Judge(r.First), showCommand(one, r.First))
	}
	if err := s.Say(report, nil); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return exit.Refused("interrupted")
	}
	switch {
	case r.Err(one.World) == nil:
		return nil
	case r.First == nil:
		return exit.Refused("%s is declared %s, but no run found the violation: try more --seeds", one.Name, one.Outcome())
	}
	return exit.Refused("%s is declared %s, but had a different result", one.Name, one.Outcome())
}

// summary says what runs have come to so far.
func summary(r sim.Result) string {
	rate := load.Number(float64(r.Runs)/max(r.Took, time.Microsecond).Seconds(), 0)
	return fmt.Sprintf("%s runs, %s per second, %s states, %s violations", number(r.Runs), rate, number(r.States), number(r.Failures))
}

// number writes a count for people.
func number(n int) string { return load.Number(float64(n), 0) }
