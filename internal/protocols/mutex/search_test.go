package mutex_test

import (
	"flag"
	"testing"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
)

var (
	runs = flag.Int("runs", 500, "how many runs a search plays")
	seed = flag.Uint64("seed", testutil.DefaultSeed(), "of the first run of a search")
)

// inModel lets happen what the published algorithm is made for.
func inModel(s *sim.Scenario) *sim.Scenario {
	s.Faults = sim.Model{Delay: 20 * time.Millisecond, Repeat: 0.3, Pauses: 2, Clogs: 2}
	s.End = 500 * time.Millisecond
	return s
}

// anything lets happen whatever the extension has to live with.
func anything(s *sim.Scenario) *sim.Scenario {
	s.Faults = sim.Model{
		Loss: 0.3, Repeat: 0.3, Delay: 2 * lease, Drift: 0.03, Crashes: 4, Pauses: 3, Cuts: 5, Clogs: 2,
		Deaths: (len(s.Nodes) - 1) / 2,
	}
	s.Calm, s.End = 8*lease, 20*lease
	return s
}

func TestSearch(t *testing.T) {
	for _, s := range []*sim.Scenario{inModel(contend(classic(3))), anything(contend(views(3))), anything(contend(views(5)))} {
		n := *runs
		if testutil.Quick() || len(s.Nodes) == 5 {
			n /= 10
		}
		r := sim.Search{Scenario: s, First: *seed, Runs: testutil.Pick((n+3)/4, n)}.Run(t.Context())
		t.Logf("%s, %d nodes: %d runs, %d steps, %v", s.Title, len(s.Nodes), r.Runs, r.Steps, r.Took)
		if r.First != nil {
			t.Error(r.First)
		}
	}
}

// TestFlaws: the search finds each mistake, and does not take the sound core for one.
func TestFlaws(t *testing.T) {
	for _, f := range mutex.ClassicFlaws {
		s := inModel(contend(classic(3)))
		s.New = func(id machine.NodeID) machine.Machine {
			return &mutex.Flawed[*mutex.Classic]{Core: mutex.NewClassic(id, s.Nodes), Flaw: f}
		}
		mustFind(t, s, f.Name)
	}
	for _, f := range mutex.MemberFlaws {
		s := anything(contend(views(3)))
		s.Faults = sim.Model{Crashes: 6, Pauses: 1, Clogs: 4} // enough, and quicker
		sound := *s
		s.New = func(id machine.NodeID) machine.Machine {
			return &strict{&mutex.Flawed[*mutex.Member]{Core: mutex.NewMember(id, s.Nodes, lease), Flaw: f}, nobody}
		}
		if f.Story == "" || *runs >= 5000 {
			mustFind(t, s, f.Name)
			continue
		}
		t.Run(f.Name, func(t *testing.T) {
			if failure, err := s.Replay(f.Story); err != nil || failure == nil {
				t.Errorf("its story does not show it any more (%v): search with -runs=5000", err)
			}
			if failure, _ := sound.Replay(f.Story); failure != nil {
				t.Error(failure)
			}
		})
	}
}

func mustFind(t *testing.T, s *sim.Scenario, flaw string) {
	t.Run(flaw, func(t *testing.T) {
		r := sim.Search{Scenario: s, First: *seed, Runs: 50000}.Run(t.Context())
		if r.First == nil {
			t.Fatalf("not found in %d runs, %v", r.Runs, r.Took)
		}
		t.Logf("%d runs, %v: %v", r.Runs, r.Took, r.First)
	})
}
