package lab

import (
	"testing"

	"weensydb/sim"
)

func TestUnexplorableHasReason(t *testing.T) {
	each(t, func(t *testing.T, s *Scenario) {
		if s.World.Instance != nil && s.Unexplorable == "" {
			t.Error("it has an Instance, but does not say why it cannot be explored")
		}
	})
}

// TestExploreStalled: an exploration reports when pending timers kept it from checking liveness.
func TestExploreStalled(t *testing.T) {
	for name, want := range map[string]bool{"pbft/two-silent": true, "two-phase-commit/fault-free": false, "network/stream": false} {
		s := scenarioNamed(t, name)
		if r := s.Explore(t.Context(), sim.Bounds{}, 0, nil); !r.Complete || r.Stalled != want {
			t.Errorf("%s: %+v", name, r)
		}
	}
}
