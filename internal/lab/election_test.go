package lab

import (
	"fmt"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
)

// TestElectionCosts checks the exact numbers of messages for groups of all sizes.
func TestElectionCosts(t *testing.T) {
	for n := 2; n <= 9; n++ {
		wantCost(t, fmt.Sprint("bully, best case of ", n), func() *sim.Scenario { return succession(n, peers(n)[n-2]) }, n-1, 0)
		wantCost(t, fmt.Sprint("bully, worst case of ", n), func() *sim.Scenario { return succession(n, "1") }, n*n-n-1, 0)
		wantCost(t, fmt.Sprint("coordinator with ", n), func() *sim.Scenario { return centralized(n, 2) }, 3*2*n, 0)
		wantCost(t, fmt.Sprint("ring of ", n), func() *sim.Scenario { return plainRing(n, 2, 0) }, 2*n, 0)
	}
}

// TestExploreTextbook explores three nodes of each algorithm inside and outside its failure model.
func TestExploreTextbook(t *testing.T) {
	for _, c := range []struct {
		name     string
		bounds   sim.Bounds
		violates string
	}{
		{"coordinator/contention", sim.Bounds{}, ""},
		{"coordinator/amnesia", sim.Bounds{Crashes: 1}, oneAtATime},
		{"token-ring/circulation", sim.Bounds{Timeouts: 6}, ""},
		{"token-ring/two-tokens", sim.Bounds{Timeouts: 2}, oneAtATime},
		{"bully/recovery", sim.Bounds{Crashes: 1, Timeouts: 6}, ""},
		{"bully/partition", sim.Bounds{Timeouts: 4}, oneLeader},
	} {
		if !testutil.Full() && c.bounds.Timeouts > 4 {
			continue
		}
		wantExplored(t, scenarioNamed(t, c.name), c.bounds, c.violates)
	}
}

// TestCuresRecover: a cure is not reported as blocked because a fault outlasts the usual end of its run.
func TestCuresRecover(t *testing.T) {
	for _, c := range []struct {
		name, script string
		want         Outcome
	}{
		{"bully/majority-epochs", "cut 3<->* at 25ms for 600ms", Green},
		{"bully/majority-epochs", "pause 3 at 25ms", Green},
		{"bully/majority-epochs", "cut *<->* at 25ms", Blocked},
		{"coordinator/failover", "pause 2 at 10ms for 1s", Green},
		{"token-ring/circulation", "delay 1->2 TOKEN 1 by 1s", Green},
		{"sync/cas", "pause 1 at 3ms for 1s", Green},
		{"two-phase-commit/fault-free", "crash c at 2500us for 4s", Green},
		{"two-phase-commit/fault-free", "crash c at 2500us for 1h", Blocked},
		{"raft/election", "crash 1 at 90ms for 1s; crash 2 at 90ms for 1s", Green},
	} {
		s := scenarioNamed(t, c.name)
		if f, err := s.World.Replay("seed 1\n" + c.script); err != nil || Judge(f).Outcome != c.want {
			t.Errorf("%s, %s: %v, %v", c.name, c.script, Judge(f), err)
		}
	}
}

// TestBullyCatches: the invariants notice a node that ignores any message of the algorithm.
func TestBullyCatches(t *testing.T) {
	for _, kind := range []string{"ELECTION", "OK", "COORDINATOR"} {
		s, want := in(sim.Model{Delay: timely.Delay, Crashes: 3, Even: true}, bullies(3), ""), oneLeader
		if kind != "COORDINATOR" {
			s, want = in(timely, costs(succession(5, "1"), 19, 0), ""), exactCost
		}
		deaf := ignores(func(e machine.Event) bool { return e.Msg != nil && e.Msg.Kind == kind })
		wantCaught(t, "without "+kind, withMutant(s, deaf), want)
	}
}

// TestLateGrantIsReleased: a pause delays the first request of node 1 until it has restarted and entered.
func TestLateGrantIsReleased(t *testing.T) {
	world := short(Views(3, 1))
	faults, err := world.Parse("crash 1 at 2ms for 8ms\ncrash 2 at 0s for 90ms\npause 1 at 0s for 80ms")
	if err != nil {
		t.Fatal(err)
	}
	if _, f := world.Trace(1, faults); f != nil {
		t.Error(f)
	}
}
