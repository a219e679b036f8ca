package exercise

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/sim"
)

func paxos() Exercise {
	return Exercise{Name: "paxos", Title: "Single-decree Paxos", nodes: 3, notices: []string{"decide"}, random: true, stages: []stage{
		{"one proposer, and a node may die", sim.Model{Deaths: 1}, paxosRun(1)},
		{"competing proposers", sim.Model{}, paxosRun(3)},
		{"lost, late and duplicate messages", sim.Model{Loss: 0.5, Repeat: 0.5, Delay: 20 * ms, Cuts: 2}, paxosRun(3)},
		{"broken and slow links", sim.Model{}, paxosBadLinks},
		{"a shared acceptor restarts", sim.Model{}, paxosSharedAcceptor},
		{"crashes", sim.Model{Loss: 0.4, Delay: 10 * ms, Crashes: 8}, paxosRun(5)},
	}}
}

func paxosRun(proposals int) func(*run, *rand.Rand) {
	return func(r *run, random *rand.Rand) {
		r.End = 1000 * ms
		spread := 2 << random.IntN(4)
		for i := range proposals {
			r.command(upTo(random, spread), 1+random.IntN(3), "propose", 100*(i+1))
		}
		r.Invariants = []sim.Invariant{
			{Name: "a decided value was proposed", Always: eachNotice(func(_ *sim.World, n notice, _ []notice) error {
				if !slices.ContainsFunc(r.Commands, func(c sim.Command) bool { return c.After <= n.time && c.Do == signal{"propose", n.Value} }) {
					return fmt.Errorf("node %s decides %d", n.node, n.Value)
				}
				return nil
			}, "decide")},
			{Name: "one value is decided", Always: eachNotice(func(_ *sim.World, n notice, earlier []notice) error {
				if len(earlier) > 0 && earlier[0].Value != n.Value {
					return fmt.Errorf("node %s decides %d, but node %s decided %d", n.node, n.Value, earlier[0].node, earlier[0].Value)
				}
				return nil
			}, "decide")},
			{Name: "every proposer learns the decision", Finally: eachNode(func(w *sim.World, n *node) error {
				if n.command.Name == "propose" && len(of(n.id, notices(w, "decide"))) == 0 {
					return fmt.Errorf("node %s has reported none", n.id)
				}
				return nil
			})},
		}
	}
}

// Two stages script faults that a sim.Model rarely combines. Most mistakes show only if
// two proposers reach different majorities, and the node that they share is slow or restarts.

func paxosBadLinks(r *run, random *rand.Rand) {
	paxosRun(4)(r, random)
	for _, from := range r.Nodes {
		for _, to := range r.Nodes {
			if verb := random.IntN(3); from != to && verb < 2 {
				r.script = append(r.script, sim.Fault{
					Do: []sim.Verb{sim.Cut, sim.Clog}[verb], From: string(from), To: string(to), At: upTo(random, 4), For: ms + upTo(random, 40),
				})
			}
		}
	}
}

func paxosSharedAcceptor(r *run, random *rand.Rand) {
	paxosRun(2)(r, random)
	order := random.Perm(3)
	a, b, shared := r.Nodes[order[0]], r.Nodes[order[1]], r.Nodes[order[2]]
	r.Commands[0].Node, r.Commands[1].Node = a, b
	r.script = sim.Script{{Do: sim.Cut, From: string(a), To: string(b), Both: true, For: r.Calm}}
	for _, at := range random.Perm(10)[:4] {
		r.script = append(r.script, sim.Fault{Do: sim.Crash, From: string(shared), At: time.Duration(at)*ms + ms/2, For: ms / 10})
	}
}
