package lab

import (
	"testing"
	"time"

	"weensydb/internal/lab/models/clocks"
	"weensydb/sim"
)

// TestClocksExplore compares the timestamps with happened-before in every order of events.
func TestClocksExplore(t *testing.T) {
	noID := func(int) clocks.Lamport { return clocks.Lamport{} }
	sharedCounter := func(id int) clocks.Vector { return vectorClock(min(id, 2)) }
	for name, c := range map[string]struct {
		world    *sim.Scenario
		violates string
	}{
		"Lamport":                  {timestamped(lamportClock, causesFirst, totalOrder), ""},
		"vector":                   {timestamped(vectorClock, causesFirst, detectsConcurrency), ""},
		"Lamport without the ID":   {timestamped(noID, causesFirst, totalOrder), totalOrder},
		"vector that is too short": {timestamped(sharedCounter, causesFirst, detectsConcurrency), detectsConcurrency},
		"no merge on receipt":      {timestamped(physicalClock, causesFirst), causesFirst},
	} {
		wantComplete(t, name, sim.Exploration{Scenario: c.world}.Run(t.Context()), c.violates)
	}
}

// TestClocksHarmlessFaults: only drift misorders physical clocks, and a sender's crash does not
// hide its message from the checker.
func TestClocksHarmlessFaults(t *testing.T) {
	faults := sim.Model{Delay: 20 * time.Millisecond, Repeat: 0.3, Pauses: 2, Deaths: 2}
	for _, world := range []*sim.Scenario{timestamped(physicalClock, causesFirst), timestamped(vectorClock, causesFirst, detectsConcurrency)} {
		if r := (sim.Search{Scenario: in(faults, world, ""), First: 1, Runs: 500}).Run(t.Context()); r.First != nil {
			t.Error(r.First)
		}
	}
}
