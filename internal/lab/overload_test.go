package lab

import (
	"testing"
	"time"

	"weensydb/internal/lab/models/rpc"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// loadAt returns the nodes of a world of underLoad at a time.
func loadAt(s *sim.Scenario, at time.Duration) (*rpc.Clients, *rpc.QueueServer) {
	until := *s
	until.End = at
	w := sim.NewWorld(&until)
	w.Replay(1, nil, nil)
	return w.Core(caller).(*rpc.Clients), w.Core(callee).(*rpc.QueueServer)
}

// TestOverloadLasts counts how many of the 50 calls of a second are answered, long after the burst.
func TestOverloadLasts(t *testing.T) {
	for name, c := range map[string]struct {
		world              *sim.Scenario
		answered, timeouts int
	}{
		"retries":    {scenarioNamed(t, "rpc/retry-storm").World, 0, 150},
		"shedding":   {scenarioNamed(t, "rpc/load-shedding").World, 50, 0},
		"no retries": {underLoad(1, callBurst), 50, 0},
		"no burst":   {underLoad(callAttempts), 50, 0},
	} {
		before, _ := loadAt(c.world, time.Second)
		after, _ := loadAt(c.world, 2*time.Second)
		answered := after.Answered - before.Answered
		timeouts := after.Timeouts - before.Timeouts
		if answered != c.answered || timeouts != c.timeouts {
			t.Errorf("%s: %d answered and %d timeouts, want %d and %d", name, answered, timeouts, c.answered, c.timeouts)
		}
	}
}

// TestOverloadFigures checks the numbers in the captions of the lesson.
func TestOverloadFigures(t *testing.T) {
	s := scenarioNamed(t, "rpc/load-shedding").World
	if clients, server := loadAt(s, 160*time.Millisecond); clients.Timeouts != 6 || server.Work != "too late" {
		t.Errorf("after the burst: %d timeouts, and the work is %s", clients.Timeouts, server.Work)
	}
	if _, server := loadAt(s, 512*time.Millisecond); server.Dropped != 29 || server.Work != "in time" {
		t.Errorf("with shedding: %d dropped, and the work is %s", server.Dropped, server.Work)
	}
}

func TestOverloadCrashes(t *testing.T) {
	for faults, want := range map[string]Outcome{
		"crash server at 300ms":           Blocked,
		"crash server at 600ms for 200ms": Green,
		"crash client at 300ms":           Green,
		"crash client at 300ms for 1ms":   Green,
	} {
		failure, err := scenarioNamed(t, "rpc/load-shedding").World.Replay(faults)
		testutil.Must(t, err)
		if got := Judge(failure); got.Outcome != want {
			t.Errorf("%s: %v, want %s", faults, got, want)
		}
	}
}
