package mutex_test

import (
	"fmt"
	"testing"

	"weensydb/internal/protocols/mutex"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
)

// entries has each of the first nodes enter so many times.
func entries(s *sim.Scenario, nodes, times int) *sim.Scenario {
	for _, id := range s.Nodes[:nodes] {
		s.Commands = append(s.Commands, sim.Command{Node: id, Do: mutex.Acquire{Lock: counter}})
	}
	s.React = func(_ *sim.World, n sim.Notice) []sim.Command {
		g, ok := n.What.(mutex.Granted)
		if !ok {
			return nil
		}
		commands := []sim.Command{{Do: mutex.Release{Lock: counter, Caller: g.Caller}}}
		if next := g.Caller + 1; int(next) < times {
			commands = append(commands, sim.Command{Do: mutex.Acquire{Lock: counter, Caller: next}})
		}
		return commands
	}
	s.Invariants = []sim.Invariant{oneHolder(s.Nodes), fencesGrow}
	return s
}

// allDone wants so many grants in the end.
func allDone(grants int) sim.Invariant {
	return sim.Invariant{Name: "M3 all enter in the end", Finally: func(w *sim.World) error {
		n := 0
		for _, notice := range w.History() {
			if _, ok := notice.What.(mutex.Granted); ok {
				n++
			}
		}
		if n != grants {
			return fmt.Errorf("%d have entered, not %d", n, grants)
		}
		return nil
	}}
}

// TestExploreClassic goes through every order in which messages can come.
func TestExploreClassic(t *testing.T) {
	for _, c := range []struct{ nodes, times int }{{2, 1}, {2, 3}, {3, 1}}[:testutil.Pick(2, 3)] {
		s := entries(classic(c.nodes), c.nodes, c.times)
		s.Invariants = append(s.Invariants, allDone(c.nodes*c.times))
		explore(t, sim.Exploration{Scenario: s}, fmt.Sprintf("%d nodes, each enters %d times", c.nodes, c.times))
	}
}

// coarse is a Member whose timer runs out after 0.6 leases: two time-outs are longer than
// a lease, so that few steps are enough for a new view.
type coarse struct{ *mutex.Member }

func (c coarse) Clone() machine.Machine { return coarse{c.Member.Clone().(*mutex.Member)} }

func (c coarse) Step(e machine.Event) machine.Effects {
	out := c.Member.Step(e)
	for i := range out.Timers {
		out.Timers[i].After = lease * 6 / 10
	}
	return out
}

// TestExploreMember goes through every order, with time-outs and a crash after any effect.
// What needs more of them, or more nodes, is for TestSearch: the messages of a Member say
// when they were sent, so that few states are equal.
func TestExploreMember(t *testing.T) {
	testutil.SoakOnly(t)
	for _, c := range []struct {
		nodes, enter int
		bounds       sim.Bounds
	}{
		{2, 2, sim.Bounds{Crashes: 1}},
		{2, 2, sim.Bounds{Timeouts: 1}},
		{3, 1, sim.Bounds{}},
	} {
		if testutil.Quick() && c.bounds != (sim.Bounds{}) {
			continue
		}
		s := entries(views(c.nodes), c.enter, 1)
		s.New = func(id machine.NodeID) machine.Machine { return coarse{mutex.NewMember(id, s.Nodes, lease)} }
		explore(t, sim.Exploration{Scenario: s, Bounds: c.bounds, Clocks: true}, fmt.Sprintf("%d of %d nodes enter, %+v", c.enter, c.nodes, c.bounds))
	}
}

func explore(t *testing.T, e sim.Exploration, what string) {
	r := e.Run(t.Context())
	t.Logf("%s, %s: %d states, %d steps, %v", e.Scenario.Title, what, r.States, r.Steps, r.Took)
	if r.Failure != nil || !r.Complete {
		t.Errorf("%s, %s: complete %v, %v", e.Scenario.Title, what, r.Complete, r.Failure)
	}
}
