package lab

import (
	"slices"
	"time"

	"weensydb/sim"
)

// Protocols are all that the laboratory has, in the order in which to learn them.
var Protocols = slices.Concat(threadProtocols, []*Protocol{
	messagePassing, eventOrder, coordinatorMutex, bully, ricartAgrawala, views, tokenRing, fences, twoPhaseCommit,
	singleDecree, raft, shards, stubs, remoteCall, sharedPages, twoGenerals, byzantineGenerals, pbft,
}, networkProtocols)

// in puts a world into a failure model, in which this invariant does not hold; or all
// of them do, if it is empty.
func in(faults sim.Model, world *sim.Scenario, expect string) *sim.Scenario {
	world.Faults, world.Expect = faults, expect
	return world
}

// only leaves a world one of its invariants.
func only(name string, world *sim.Scenario) *sim.Scenario {
	world.Invariants = slices.DeleteFunc(world.Invariants, func(i sim.Invariant) bool { return i.Name != name })
	return world
}

// without removes an invariant that the world's algorithm does not promise.
func without(name string, world *sim.Scenario) *sim.Scenario {
	world.Invariants = slices.DeleteFunc(world.Invariants, func(i sim.Invariant) bool { return i.Name == name })
	return world
}

func init() {
	for _, p := range Protocols {
		for i := range p.Scenarios {
			p.adopt(&p.Scenarios[i])
		}
	}
}

// adopt completes a scenario of the protocol.
func (p *Protocol) adopt(s *Scenario) {
	s.Protocol = p
	s.Name = p.Name + "/" + s.Name
	s.World.LastHeal = max(s.World.LastHeal, 5*time.Second)
	s.World.Title = s.Name + ": " + s.Line
}
