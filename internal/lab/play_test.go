package lab

import (
	"math"
	"slices"
	"testing"

	"weensydb/internal/lab/shardsim"
	"weensydb/internal/lab/threads"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

func play(t *testing.T, s *Scenario, seed uint64, faults string) *Run {
	t.Helper()
	script, err := s.World.Parse(faults)
	testutil.Must(t, err)
	run, err := s.Play(t.Context(), seed, script, math.MaxInt)
	testutil.Must(t, err)
	return run
}

func TestPlay(t *testing.T) {
	for _, c := range []struct {
		scenario, faults string
		want             Outcome
	}{
		{"paxos/dueling-proposers", "crash 1 after row 22; lose ben->3 PREPARE 1", Green}, // after the scenario's End
		{"paxos/dueling-proposers", "crash 1 after row 22", Blocked},
		{"shards/transaction", "cut 1<->* at 150ms", Blocked},
	} {
		if run := play(t, scenarioNamed(t, c.scenario), 1, c.faults); run.Verdict.Outcome != c.want {
			t.Errorf("%s, %s: %v, want %s", c.scenario, c.faults, run.Verdict, c.want)
		}
	}
}

// TestPlayAgreesWithTheSimulator checks that each scenario's own run is the one that TestTraces records, and that a
// run which a search passes is green.
func TestPlayAgreesWithTheSimulator(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, s *Scenario) {
		want, failure := lesson(t, s)
		if got := play(t, s, 1, s.Faults); got.Verdict != Judge(failure) || len(got.Trace.Events) != len(want.Events) {
			t.Errorf("%d events and %v, want %d and %v", len(got.Trace.Events), got.Verdict, len(want.Events), Judge(failure))
		}
		w := sim.NewWorld(s.World)
		for i := range uint64(testutil.Size(1, 1, 50)) {
			if w.Run(*seed+i) != nil || s.Outcome() != Green {
				continue
			}
			if run := play(t, s, *seed+i, w.Script().String()); run.Failure != nil {
				t.Errorf("seed %d, %q: %v", *seed+i, w.Script(), run.Verdict)
			}
		}
	})
}

// TestFinalChecksAreLiveness keeps an invariant that is checked only at the end of a run from counting as safety
// by mistake. Those that are safety judge what has happened, which no later event can repair.
func TestFinalChecksAreLiveness(t *testing.T) {
	safety := []string{exactCost, bothOrNeither, bytesIntact, shardsim.Linearizable}
	each(t, func(t *testing.T, s *Scenario) {
		if _, ok := threads.Examples[s.Name]; ok {
			return // it checks its total only if all threads have finished
		}
		check := func(s *sim.Scenario) {
			for _, i := range s.Invariants {
				isFinal := i.Always == nil && i.Step == nil && !slices.Contains(safety, i.Name)
				if isFinal != (outcome(i.Name) == Blocked) {
					t.Errorf("a violation of %q is %s", i.Name, outcome(i.Name))
				}
			}
		}
		sim.NewWorld(stopping(Adapt(s.World, check), func(*sim.World) bool { return true })).Replay(1, nil, nil)
	})
}
