package exercise

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/sim"
)

func ricartAgrawala() Exercise {
	return Exercise{Name: "ricart-agrawala", Title: "Ricart and Agrawala's mutual exclusion", nodes: 3, notices: []string{"enter"}, causes: mutexCauses(), stages: []stage{
		{"one node at a time", sim.Model{}, mutexRun(100 * ms)},
		{"contention", sim.Model{}, mutexRun(0)},
		{"late and reordered messages", sim.Model{Delay: 20 * ms}, mutexRun(0)},
	}}
}

// mutexRun lets each node enter a few times. apart separates their first requests.
func mutexRun(apart time.Duration) func(*run, *rand.Rand) {
	return func(r *run, random *rand.Rand) {
		for i, n := range random.Perm(3) {
			r.command(time.Duration(i)*apart+upTo(random, 12), n+1, "acquire", 0)
		}
		rounds, hold, rest := 1+random.IntN(3), ms+upTo(random, 5), upTo(random, 5)
		r.React = func(w *sim.World, n sim.Notice) []sim.Command {
			next := []sim.Command{{After: hold, Do: signal{Name: "release"}}}
			if len(of(n.Node, notices(w, "enter"))) < rounds {
				next = append(next, sim.Command{After: hold + rest, Do: signal{Name: "acquire"}})
			}
			return next
		}
		r.Invariants = mutexInvariants()
	}
}

func mutexInvariants() []sim.Invariant {
	return []sim.Invariant{
		{Name: "one entry for each acquire", Step: eachStep(func(n *node) error {
			if n.notices > 1 || n.notices == 1 && n.command.Name != "acquire" {
				return fmt.Errorf("node %s entered although its program was not waiting", n.id)
			}
			return nil
		})},
		{Name: "one holder at a time", Always: func(w *sim.World) error {
			if holders := slices.DeleteFunc(liveNodes(w), func(n *node) bool { return n.notices == 0 }); len(holders) > 1 {
				return fmt.Errorf("nodes %s and %s are both in their critical sections", holders[0].id, holders[1].id)
			}
			return nil
		}},
		{Name: "at most 2(N-1) messages for each acquire", Always: func(w *sim.World) error {
			waiters := slices.DeleteFunc(liveNodes(w), func(n *node) bool { return !n.waitsFor("acquire") })
			if limit := 2 * (len(w.Nodes()) - 1) * (len(waiters) + len(notices(w, "enter"))); w.Tally().Messages > limit {
				return fmt.Errorf("%d were sent where %d suffice", w.Tally().Messages, limit)
			}
			return nil
		}},
		{Name: "every other node is asked", Step: eachStep(func(n *node) error {
			for other := 1; n.event.Cmd != nil && n.command.Name == "acquire" && other <= n.solution.exercise.nodes; other++ {
				if other != number(n.id) && !slices.ContainsFunc(n.Send, func(m message) bool { return m.To == other }) {
					return fmt.Errorf("on acquire, node %s sent nothing to node %d", n.id, other)
				}
			}
			return nil
		})},
		{Name: "every waiter enters", Finally: eachNode(func(_ *sim.World, n *node) error {
			if n.waitsFor("acquire") {
				return fmt.Errorf("node %s is still waiting", n.id)
			}
			return nil
		})},
	}
}

func mutexCauses() []cause {
	return []cause{
		{"one entry for each acquire", nil, "Check that each request gets one reply from each node, and that only the last reply to the current request leads to enter."},
		{"one holder at a time", nil, "Check that enter needs all replies, that a held lock or an earlier request defers a reply, that requests advance the clock, and that IDs break ties."},
		{"at most 2(N-1) messages for each acquire", nil, "Check that only the other nodes are asked, that each replies once, and that a release clears the deferred requests."},
		{"every other node is asked", nil, "The request does not go to every other node."},
		{"every waiter enters", nil, "Check that only one node defers in a tie, that a release answers the deferred requests, and that every reply is counted."},
	}
}
