package lab

import (
	"math"
	"slices"
	"strconv"
	"strings"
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
		{"two-phase-commit/fault-free", "crash c after row 15 for 6s", Green}, // after the scenario's LastHeal
		{"pbft/fault-free", "crash 4 at 100ms for 6s", Green},                 // it begins after the scenario's Done
		{"network/datagrams", "lose client->server DATAGRAM 6", Blocked},
		{"network/datagrams", "lose client->server DATAGRAM 5", Red},
	} {
		if run := play(t, scenarioNamed(t, c.scenario), 1, c.faults); run.Verdict.Outcome != c.want {
			t.Errorf("%s, %s: %v, want %s", c.scenario, c.faults, run.Verdict, c.want)
		}
	}
}

// TestLateFaults injects faults a few rows before Done would end a run.
func TestLateFaults(t *testing.T) {
	for _, c := range []struct {
		scenario, faults string
		want             Outcome
	}{
		{"raft/partition", "crash 1 after row N", Green},
		{"raft/partition", "crash 1 after row N; crash 2 after row N", Blocked},
		{"raft/partition", "pause 1 after row N; pause 2 after row N", Blocked},
		{"raft/partition", "cut *<->* after row N", Blocked},
		{"network/fair-share", "crash a after row N for 1ms", Blocked},
		{"network/fair-share", "cut a<->b after row N", Green}, // they have no link
	} {
		s := scenarioNamed(t, c.scenario)
		row := len(play(t, s, 1, "").Trace.Events) - 3
		faults := strings.ReplaceAll(c.faults, "N", strconv.Itoa(row))
		if run := play(t, s, 1, faults); run.Verdict.Outcome != c.want {
			t.Errorf("%s, %s: %v, want %s", c.scenario, faults, run.Verdict, c.want)
		}
	}
}

func TestFaultOutlastsRun(t *testing.T) {
	run := play(t, scenarioNamed(t, "two-phase-commit/fault-free"), 1, "crash c after row 15 for 1h")
	const want = "; the run ended before 'crash c after row 15 for 1h0m0s' did"
	if run.Verdict.Outcome != Blocked || !strings.HasSuffix(run.Verdict.Why, want) {
		t.Error(run.Verdict)
	}
	if last := run.Trace.Events[len(run.Trace.Events)-1]; !strings.HasSuffix(last.Text, want) || Judge(run.Failure) != run.Verdict {
		t.Errorf("the pages show %q and %q", last.Text, run.Failure.Reason)
	}
}

// TestPlayAgreesWithTheSimulator checks that each scenario's own run is the one that TestTraces records, and that a
// run which a search passes is green.
func TestPlayAgreesWithTheSimulator(t *testing.T) {
	testutil.SoakOnly(t) // see TestPlay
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
// by mistake. Those that are safety judge what has happened, which no later event can repair. They must come
// before those for liveness, because only the first violation is reported; but only a complete run has an exact cost.
func TestFinalChecksAreLiveness(t *testing.T) {
	safety := []string{exactCost, bothOrNeither, bytesIntact, shardsim.Linearizable}
	each(t, func(t *testing.T, s *Scenario) {
		if _, ok := threads.Examples[s.Name]; ok {
			return // it checks its total only if all threads have finished
		}
		check := func(s *sim.Scenario) {
			hasLiveness := false
			for _, i := range s.Invariants {
				if hasLiveness && i.Finally != nil && outcome(i.Name) == Red && i.Name != exactCost {
					t.Errorf("a blocked run hides a violation of %q", i.Name)
				}
				hasLiveness = hasLiveness || outcome(i.Name) == Blocked
				isFinal := i.Always == nil && i.Step == nil && !slices.Contains(safety, i.Name)
				if isFinal != (outcome(i.Name) == Blocked) {
					t.Errorf("a violation of %q is %s", i.Name, outcome(i.Name))
				}
			}
		}
		sim.NewWorld(stopping(Adapt(s.World, check), func(*sim.World) bool { return true })).Replay(1, nil, nil)
	})
}
