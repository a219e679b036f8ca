package exercise

import (
	"fmt"
	"math/rand/v2"

	"weensydb/sim"
)

func twoPhaseCommit() Exercise {
	return Exercise{Name: "two-phase-commit", Title: "Two-phase commit", nodes: 3, notices: []string{"prepare", "commit", "abort"}, stages: []stage{
		{"no faults", sim.Model{}, commitRun},
		{"lost, late and duplicate messages", sim.Model{Loss: 0.4, Repeat: 0.5, Delay: 50 * ms}, commitRun},
		{"crashes", sim.Model{Crashes: 3}, commitRun},
		{"all faults together", sim.Model{Loss: 0.3, Repeat: 0.5, Delay: 50 * ms, Crashes: 3, Cuts: 2}, commitRun},
	}}
}

func commitRun(r *run, random *rand.Rand) {
	r.Calm, r.End = 200*ms, 1000*ms // faults outlast a solution's timeouts
	r.command(0, 1, "begin", 0)
	refuser := nodeID(2 + random.IntN(8)) // usually none of the nodes
	r.React = func(_ *sim.World, n sim.Notice) []sim.Command {
		switch s, _ := n.What.(signal); {
		case s.Name != "prepare":
			return nil
		case n.Node == refuser:
			return []sim.Command{{After: 2 * ms, Do: signal{Name: "no"}}}
		}
		return []sim.Command{{After: ms, Do: signal{Name: "yes"}}}
	}
	r.Invariants = []sim.Invariant{
		{Name: "commit only if all vote yes", Always: eachNotice(func(w *sim.World, n notice, _ []notice) error {
			for _, worker := range w.Nodes()[1:] {
				if asked := of(worker, notices(w, "prepare")); worker == refuser || len(asked) == 0 || asked[0].time+ms > n.time {
					return fmt.Errorf("node %s commits, but the program of node %s has not said yes", n.node, worker)
				}
			}
			return nil
		}, "commit")},
		{Name: "all decide the same", Always: eachNotice(func(_ *sim.World, n notice, earlier []notice) error {
			if len(earlier) > 0 && earlier[0].Name != n.Name {
				return fmt.Errorf("node %s reports %s, but node %s reported %s", n.node, n.Name, earlier[0].node, earlier[0].Name)
			}
			return nil
		}, "commit", "abort")},
		{Name: "abort only for a reason", Always: eachNotice(func(w *sim.World, n notice, _ []notice) error {
			if len(w.Script()) == 0 && len(r.Commands) > 0 && number(refuser) > len(w.Nodes()) {
				return fmt.Errorf("node %s aborts, although nothing failed and no worker would vote no", n.node)
			}
			return nil
		}, "abort")},
		{Name: "every worker decides", Finally: eachNode(func(w *sim.World, n *node) error {
			if n.id != "1" && len(r.Commands) > 0 && len(of(n.id, notices(w, "commit", "abort"))) == 0 {
				return fmt.Errorf("node %s has reported neither commit nor abort", n.id)
			}
			return nil
		})},
	}
}
