package lab

import (
	"slices"
	"sync"
	"time"

	"weensydb/sim"
)

// Protocols returns all that the laboratory has, in the order in which to learn them. The first call builds them.
var Protocols = sync.OnceValue(func() []*Protocol {
	return build(slices.Concat(threadProtocols, distributedProtocols, networkProtocols)...)
})

var distributedProtocols = []func() *Protocol{
	messagePassing, eventOrder, coordinatorMutex, bully, ricartAgrawala, views, tokenRing, fences, twoPhaseCommit,
	singleDecree, raft, shards, stubs, remoteCall, sharedPages, twoGenerals, byzantineGenerals, pbft,
}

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

// build returns protocols with complete scenarios.
func build(definitions ...func() *Protocol) (protocols []*Protocol) {
	for _, define := range definitions {
		p := define()
		for i := range p.Scenarios {
			p.adopt(&p.Scenarios[i])
		}
		protocols = append(protocols, p)
	}
	return protocols
}

// adopt completes a scenario of the protocol.
func (p *Protocol) adopt(s *Scenario) {
	s.Protocol = p
	s.Name = p.Name + "/" + s.Name
	s.World.LastHeal = max(s.World.LastHeal, 5*time.Second)
	s.World.Title = s.Name + ": " + s.Line
}
