package lab

import (
	"flag"
	"fmt"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
	"weensydb/trace"
)

var (
	seed  = flag.Uint64("seed", testutil.DefaultSeed(), "the first seed of each scenario")
	seeds = flag.Int("seeds", 500, "how many runs of each scenario there are; a fifth of the green ones in a plain run")
)

// each calls f for every scenario.
func each(t *testing.T, f func(*testing.T, *Scenario)) {
	for _, p := range Protocols() {
		for i := range p.Scenarios {
			s := &p.Scenarios[i]
			t.Run(s.Name, func(t *testing.T) { f(t, s) })
		}
	}
}

// lesson is the run that a scenario is there for.
func lesson(t *testing.T, s *Scenario) (trace.Trace, *sim.Failure) {
	t.Helper()
	faults, err := s.World.Parse(s.Faults)
	if err != nil {
		t.Fatal(err)
	}
	return s.World.Trace(1, faults)
}

// TestScenarios holds every scenario to what it declares: in its lesson, and in many
// runs with faults by chance.
func TestScenarios(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, s *Scenario) {
		runs := *seeds
		if testutil.Quick() && s.Outcome() == Green { // the others end with the first that is not
			runs /= 5
		}
		if name := s.Protocol.Name; name == raft().Name || name == shards().Name { // their runs are long, and their own packages search them
			runs /= 10
		} else if s.World.End >= 6*epochLease && s.Outcome() == Green { // likewise, in internal/protocols/mutex
			runs /= 5
		}
		if _, f := lesson(t, s); Judge(f).Outcome != s.Outcome() {
			t.Errorf("the lesson is %v, not %s", Judge(f), s.Outcome())
		}
		r := sim.Search{Scenario: s.World, First: *seed, Runs: runs, Count: s.Outcome() == Green}.Run(t.Context())
		t.Logf("%d runs from seed %d, %d steps, %v", r.Runs, *seed, r.Steps, r.Took)
		if err := r.Err(s.World); err != nil {
			t.Error(err)
		}
	})
}

// TestScenariosCatches: a scenario that declares something else than it gives is found.
func TestScenariosCatches(t *testing.T) {
	green, red := in(late, Classic(3, 1), oneAtATime), in(sim.Model{Deaths: 1}, Classic(3, 1), "")
	for _, s := range []*sim.Scenario{green, red} {
		r := sim.Search{Scenario: s, First: 1, Runs: 100}.Run(t.Context())
		if r.Err(s) == nil {
			t.Errorf("nobody has seen it: %d runs, %v", r.Runs, r.First)
		}
	}
}

// wantCost requires that a world keeps to these costs, and cannot do with one message less.
func wantCost(t *testing.T, what string, world func() *sim.Scenario, messages, writes int) {
	t.Helper()
	for fewer := range 2 {
		if _, f := costs(world(), messages-fewer, writes).Trace(*seed, nil); (f != nil) != (fewer > 0) {
			t.Errorf("%s, %d messages, %d forced writes: %v", what, messages-fewer, writes, f)
		}
	}
}

// TestCosts counts messages and forced writes, for groups of all sizes; and one more is
// too many.
func TestCosts(t *testing.T) {
	for n := 1; n <= 7; n++ {
		wantCost(t, fmt.Sprint("Ricart-Agrawala, all enter once, with ", n), func() *sim.Scenario { return Classic(n, 1) }, n*2*(n-1), 0)
		wantCost(t, fmt.Sprint("Paxos with ", n), func() *sim.Scenario { return consensus(n, backOffSlot, 0) }, 4*n, 2*n+1)
		wantCost(t, fmt.Sprint("two-phase commit with ", n), func() *sim.Scenario { return Transaction(n) }, 4*n, 2*n+1)
	}
}

// TestEveryMessage loses each message of a run in turn. Two-phase commit and Paxos bear that, and
// the algorithm of Ricart and Agrawala bears none.
func TestEveryMessage(t *testing.T) {
	for _, c := range []struct {
		world *sim.Scenario
		fails string
	}{{Transaction(3), ""}, {consensus(3, backOffSlot, 0), ""}, {Classic(3, 1), progress}} {
		run, _ := c.world.Trace(1, nil)
		for _, e := range run.Events {
			if e.Kind != trace.Send {
				continue
			}
			m := e.Message // there is one of each kind on each link
			faults, err := c.world.Parse(fmt.Sprintf("lose %s->%s %s 1", m.From, m.To, m.Kind))
			if err != nil {
				t.Fatal(err)
			}
			if _, f := c.world.Trace(1, faults); (f == nil) != (c.fails == "") || f != nil && f.Invariant != c.fails {
				t.Errorf("%v: %v, want %q", faults, f, c.fails)
			}
		}
	}
}
