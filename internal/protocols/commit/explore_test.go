package commit_test

import (
	"errors"
	"flag"
	"fmt"
	"testing"

	"weensydb/internal/protocols/commit"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
)

var farther = flag.Bool("farther", false, "explore for minutes")

// TestExplore goes through every order of messages, with a crash after every effect and
// every time-out, up to a bound.
func TestExplore(t *testing.T) {
	bounds := map[int][]sim.Bounds{
		2: {{}, {Crashes: 1, Timeouts: 1}, {Timeouts: 1, Losses: 1}},
		3: {{}, {Crashes: 1}, {Timeouts: 1}},
	}
	if testutil.Quick() {
		bounds = map[int][]sim.Bounds{2: {{Crashes: 1}, {Timeouts: 1}}, 3: {{}}}
	}
	if *farther {
		bounds = map[int][]sim.Bounds{
			2: {{Crashes: 1, Timeouts: 2}, {Crashes: 2, Timeouts: 1}, {Crashes: 1, Timeouts: 1, Losses: 1}},
			3: {{Timeouts: 2}, {Crashes: 1, Timeouts: 1}},
		}
	}
	for n := 2; n <= 3; n++ {
		for _, b := range bounds[n] {
			s := explored(transaction(fmt.Sprintf("%d workers", n), n))
			r := sim.Exploration{Scenario: s, Bounds: b, States: 10_000_000}.Run(t.Context())
			t.Logf("%s, %+v: %d states, %d steps, %v", s.Title, b, r.States, r.Steps, r.Took)
			if r.Failure != nil {
				t.Error(r.Failure)
			}
			if !r.Complete {
				t.Errorf("%s, %+v: there are more states", s.Title, b)
			}
		}
	}
}

// TestExploreCatches finds what is wrong with every flaw, by the shortest way.
func TestExploreCatches(t *testing.T) {
	testutil.SoakOnly(t)
	for _, f := range flaws {
		t.Run(f.name, func(t *testing.T) {
			s := explored(with(f, forgetting(transaction("", 2))))
			for _, b := range []sim.Bounds{{Timeouts: 1}, {Crashes: 1}, {Timeouts: 2}, {Repeats: 1}, {Crashes: 1, Timeouts: 1}} {
				if r := (sim.Exploration{Scenario: s, Bounds: b}).Run(t.Context()); r.Failure != nil {
					t.Logf("%+v, %d states: %v", b, r.States, r.Failure)
					return
				}
			}
			t.Error("nothing found")
		})
	}
}

// quiet is a core that does not know the time, and tells its program nothing, so that
// more states are equal.
type quiet struct{ machine.Machine }

func (m quiet) Step(e machine.Event) machine.Effects {
	e.Now = 0
	effects := m.Machine.Step(e)
	effects.Notify = nil
	return effects
}
func (m quiet) Clone() machine.Machine { return quiet{m.Machine.Clone()} }

// explored returns s for an exploration: C1 looks at states and logs in place of notices.
func explored(s *sim.Scenario) *sim.Scenario {
	sound := s.New
	s.New = func(id machine.NodeID) machine.Machine { return quiet{sound(id)} }
	s.Invariants[0].Always = func(w *sim.World) error {
		committed, aborted := false, false
		for _, id := range s.Nodes {
			committed = committed || logged(w, id, commit.Commit)
			aborted = aborted || logged(w, id, commit.Abort) || w.Core(id) != nil && stateOf(w.Core(id)) == commit.Abort
		}
		if committed && aborted {
			return errors.New("one has committed, and another aborted")
		}
		return nil
	}
	s.Invariants = s.Invariants[:len(s.Invariants)-1] // not all is over when nothing is left to do
	return s
}
