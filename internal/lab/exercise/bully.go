package exercise

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/sim"
)

// The faults of this exercise are scripted, because the algorithm assumes a failure detector, which
// the command "elect" stands for, and that a node does not restart during an election.
func bully() Exercise {
	const death, election, downtime = 1000 * ms, 1010 * ms, 1000 * ms
	setUp := func(faults func(*rand.Rand) sim.Script) func(*run, *rand.Rand) {
		return func(r *run, random *rand.Rand) {
			for _, n := range random.Perm(2)[random.IntN(2):] {
				r.command(election+upTo(random, 3), n+1, "elect", 0)
			}
			r.End, r.script, r.Invariants = 3000*ms, faults(random), bullyInvariants(r)
		}
	}
	crash := func(node string, at, downtime time.Duration) sim.Fault {
		return sim.Fault{Do: sim.Crash, From: node, At: at, For: downtime}
	}
	return Exercise{Name: "bully", Title: "The bully election", nodes: 4, notices: []string{"leader"}, causes: bullyCauses(), stages: []stage{
		{name: "no faults", setUp: setUp(func(*rand.Rand) sim.Script { return nil })},
		{name: "the leader dies", setUp: setUp(func(*rand.Rand) sim.Script { return sim.Script{crash("4", death, 0)} })},
		{name: "a second node dies during the election", setUp: setUp(func(random *rand.Rand) sim.Script {
			return sim.Script{crash("4", death, 0), crash("3", election+upTo(random, 20), 0)}
		})},
		{name: "nodes restart", setUp: setUp(func(random *rand.Rand) sim.Script {
			back, other := 3+random.IntN(2), random.IntN(2)
			return sim.Script{crash(fmt.Sprint(back), death, downtime), crash(fmt.Sprint(7-back), death, 0)}[:1+other]
		})},
		{name: "false suspicions during an election", setUp: func(r *run, random *rand.Rand) {
			for range 1 + random.IntN(2) {
				r.command(upTo(random, 120)/2, 1+random.IntN(3), "elect", 0)
			}
			r.End, r.Invariants = 1000*ms, bullyInvariants(r)
		}},
	}}
}

func bullyInvariants(r *run) []sim.Invariant {
	highest := func(w *sim.World) int {
		nodes := liveNodes(w)
		return number(nodes[len(nodes)-1].id)
	}
	return []sim.Invariant{
		{Name: "no leader below a live node", Always: eachNotice(func(w *sim.World, n notice, _ []notice) error {
			if n.Value < 1 || n.Value > len(w.Nodes()) {
				return fmt.Errorf("node %s reports the leader %d, which is not a node", n.node, n.Value)
			} else if n.Value < highest(w) {
				return fmt.Errorf("node %s reports the leader %d while node %d is up", n.node, n.Value, highest(w))
			}
			return nil
		}, "leader")},
		{Name: "all learn the highest live node", Finally: eachNode(func(w *sim.World, n *node) error {
			reports := of(n.id, notices(w, "leader"))
			if len(reports) == 0 || crashedSince(w, n.id, reports[len(reports)-1].time) {
				return fmt.Errorf("node %s has reported no leader since it started", n.id)
			}
			leader := reports[len(reports)-1].Value
			detected := slices.ContainsFunc(r.Commands, func(c sim.Command) bool { return !crashedSince(w, nodeID(leader), c.After) })
			if leader < highest(w) || leader > highest(w) && detected {
				return fmt.Errorf("node %s still follows %d instead of %d", n.id, leader, highest(w))
			}
			return nil
		})},
	}
}

func bullyCauses() []cause {
	return []cause{
		{"no leader below a live node", nil, "Check that ELECTION reaches all higher nodes, that OK is sent and awaited, and that no other message is taken for COORDINATOR."},
		{"all learn the highest live node", nil, "Check that a start, elect and ELECTION each begin an election, that the wait for COORDINATOR times out, and that the winner is announced and reported."},
	}
}
