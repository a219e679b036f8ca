package lab

import (
	"context"
	"fmt"
	"slices"

	"weensydb/sim"
)

const exactCost = "the exact cost"

// costs wants every run of a world in which nothing goes wrong to cost so many messages
// and forced writes, not one more or less. Nothing is wrong with a message that is late.
func costs(s *sim.Scenario, messages, writes int) *sim.Scenario {
	s.Invariants = append(s.Invariants, sim.Invariant{Name: exactCost, Finally: func(w *sim.World) error {
		if t := w.Tally(); !disturbed(s, w) && (t.Messages != messages || t.Syncs != writes) {
			return fmt.Errorf("%d messages and %d forced writes, expected %d and %d", t.Messages, t.Syncs, messages, writes)
		}
		return nil
	}})
	return s
}

// disturbed reports whether a run of s has a fault other than the delays of its failure model.
func disturbed(s *sim.Scenario, w *sim.World) bool {
	return slices.ContainsFunc(w.Script(), func(f sim.Fault) bool { return f.Do != sim.Delay || f.For > s.Faults.Delay })
}

// Explore plays everything that can happen in the scenario, in every order, up to so many
// faults and states. What it costs is known only if nothing goes wrong.
func (s *Scenario) Explore(ctx context.Context, faults sim.Bounds, states int, progress func(sim.Explored)) sim.Explored {
	world := *s.World
	if faults != (sim.Bounds{}) {
		world.Invariants = slices.DeleteFunc(slices.Clone(world.Invariants), func(i sim.Invariant) bool { return i.Name == exactCost })
	}
	return sim.Exploration{Scenario: &world, Bounds: faults, Clocks: s.Protocol.Leases, States: states, Progress: progress}.Run(ctx)
}
