package exercise

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"weensydb/sim"
)

func paxos() Exercise {
	return Exercise{Name: "paxos", Title: "Single-decree Paxos", nodes: 3, notices: []string{"decide"}, random: true, stages: []stage{
		{"one proposer, and a node may die", sim.Model{Deaths: 1}, paxosRun(1)},
		{"competing proposers", sim.Model{}, paxosRun(3)},
		{"a shared acceptor restarts", sim.Model{}, paxosSharedAcceptor},
		{"old and reused ballots", sim.Model{}, paxosOldBallots},
		{"lost, late and duplicate messages", sim.Model{Loss: 0.5, Repeat: 0.5, Delay: 20 * ms, Cuts: 2}, paxosRun(3)},
		{"broken and slow links", sim.Model{}, paxosBadLinks},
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

// Three stages script faults that a sim.Model rarely combines. Most mistakes show only if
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

// paxosOldBallots aims faults at the messages that the task names. X, Y and Z stand for the nodes
// in a random order. Z proposes last, and finds out what a majority without the first winner holds.
func paxosOldBallots(r *run, random *rand.Rand) {
	type proposal struct{ role, ms int }
	const x, y, z = 0, 1, 2
	plot := []struct {
		proposals []proposal
		faults    string
	}{
		// X restarts, and must not send a second value with its first ballot.
		{[]proposal{{x, 0}, {x, 5}, {z, 15}}, "lose X->X PREPARE 1; lose X->Y ACCEPT 1; crash X at 2.5ms for 1ms;" +
			"cut Z<->* at 4ms for 10ms; cut X<->* at 8.5ms for 40ms"},
		// Z accepts Y's ballot without its PREPARE, and must then refuse X's older ACCEPT.
		{[]proposal{{x, 0}, {y, 1}, {z, 8}}, "delay X->Z ACCEPT 1 by 3ms; lose X->Y PREPARE 1; lose Y->Z PREPARE 1;" +
			"lose Y->X ACCEPT 1; cut Y<->* at 4.5ms for 40ms"},
		// Z's ACCEPTED of X's first ballot must not count for the second.
		{[]proposal{{x, 0}, {y, 1}, {x, 5}, {z, 11}}, "delay Z->X ACCEPTED 1 by 4ms; lose X->Y PREPARE 1; lose Y->Z PREPARE 1;" +
			"cut Y<->* at 2.5ms for 8ms; cut X<->* at 6.5ms for 40ms"},
	}[random.IntN(3)]
	paxosRun(0)(r, random)
	order, values := random.Perm(3), random.Perm(len(plot.proposals))
	for i, p := range plot.proposals {
		r.command(time.Duration(p.ms)*ms, order[p.role]+1, "propose", 100*(values[i]+1))
	}
	id := func(role int) string { return string(r.Nodes[order[role]]) }
	var err error
	if r.script, err = r.Parse(strings.NewReplacer("X", id(x), "Y", id(y), "Z", id(z)).Replace(plot.faults)); err != nil {
		panic(err)
	}
}
