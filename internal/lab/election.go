package lab

import (
	"errors"
	"slices"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/protocols/election"
	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
	"weensydb/sim"
)

// The invariants of an election.
const (
	oneLeader = "L1 one leader at a time"
	elects    = "L2 the highest live node wins"
)

const (
	bullyTimeout = 10 * time.Millisecond
	leadership   = "leadership" // the name of the lock in epochs
)

// bullies returns n nodes of the bully algorithm. The highest starts an election, and so does
// every node that restarts.
func bullies(n int) *sim.Scenario {
	s := electionWorld(n, func(w *sim.World, id machine.NodeID) bool {
		return w.Core(id).State().(election.State).Phase == election.Leader
	})
	s.New = func(id machine.NodeID) machine.Machine { return election.NewBully(id, peers(n), bullyTimeout) }
	s.Commands = []sim.Command{{Node: s.Nodes[n-1], Do: election.Campaign{}}}
	s.React = func(*sim.World, sim.Notice) []sim.Command { return []sim.Command{{Do: election.Campaign{}}} }
	s.Calm, s.End = 15*bullyTimeout, 40*bullyTimeout
	return s
}

// succession returns n nodes whose highest has failed, which first notices. The run ends
// when the others know the winner, before its first heartbeat.
func succession(n int, first machine.NodeID) *sim.Scenario {
	s, live := bullies(n), peers(n-1)
	bully := s.New
	s.New = func(id machine.NodeID) machine.Machine {
		if !slices.Contains(live, id) {
			return failed{}
		}
		return bully(id)
	}
	s.Commands[0].Node = first
	agreed := func(w *sim.World) error {
		up := slices.DeleteFunc(slices.Clone(live), func(id machine.NodeID) bool { return w.Core(id) == nil })
		for _, id := range up {
			if leader := w.Core(id).State().(election.State).Leader; leader != up[len(up)-1] {
				return finding.Errorf("%s does not follow %s", finding.Node("node", id), finding.Node("node", up[len(up)-1]))
			}
		}
		return nil
	}
	s.Invariants[1].Finally = agreed
	s.Done = func(w *sim.World) bool { return agreed(w) == nil }
	return s
}

// takeover returns n nodes whose highest leads, and whose lowest starts an election at a given time.
func takeover(n int, at time.Duration) *sim.Scenario {
	s := bullies(n)
	s.Commands = append(s.Commands, sim.Command{After: at, Node: s.Nodes[0], Do: election.Campaign{}})
	return s
}

// failed is a node that ignores every event.
type failed struct{}

func (failed) Step(machine.Event) machine.Effects { return machine.Effects{} }
func (failed) State() any                         { return election.State{Phase: "FAILED"} }
func (failed) Clone() machine.Machine             { return failed{} }

// epochs returns n nodes with majority epochs, whose programs always want to lead.
func epochs(n int) *sim.Scenario {
	s := electionWorld(n, func(w *sim.World, id machine.NodeID) bool {
		return w.Core(id).(*mutex.Leadership).Holds(leadership, w.Clock(id))
	})
	s.New = func(id machine.NodeID) machine.Machine { return mutex.NewLeadership(id, peers(n), epochLease) }
	campaign := mutex.Acquire{Lock: leadership}
	for _, id := range s.Nodes {
		s.Commands = append(s.Commands, sim.Command{Node: id, Do: campaign})
	}
	s.React = func(_ *sim.World, n sim.Notice) []sim.Command {
		if lost, ok := n.What.(mutex.Lost); ok && errors.Is(lost.Why, mutex.ErrLost) {
			return []sim.Command{{After: visit, Do: mutex.Release{Lock: leadership}}, {After: visit, Do: campaign}}
		}
		if n.What == (sim.Restarted{}) {
			return []sim.Command{{Do: campaign}}
		}
		return nil
	}
	s.Invariants = append(s.Invariants, fencesGrow)
	s.Calm, s.End = 2*epochLease, 6*epochLease
	return s
}

// electionWorld returns the nodes and invariants of an election. leads is called for nodes that are up.
func electionWorld(n int, leads func(*sim.World, machine.NodeID) bool) *sim.Scenario {
	s := &sim.Scenario{Nodes: peers(n), DescribeRecord: membershipRecord}
	leaders := func(w *sim.World) []machine.NodeID {
		return slices.DeleteFunc(slices.Clone(s.Nodes), func(id machine.NodeID) bool { return w.Core(id) == nil || !leads(w, id) })
	}
	single := func(w *sim.World) error {
		if all := leaders(w); len(all) > 1 {
			return finding.Conflict{Nodes: all, Action: "act as the leader"}
		}
		return nil
	}
	highest := func(w *sim.World) error {
		for _, id := range slices.Backward(s.Nodes) {
			if w.Core(id) == nil {
				continue
			}
			if !leads(w, id) {
				return finding.Errorf("%s is the highest live node, but does not lead", finding.Node("node", id))
			}
			break
		}
		return nil
	}
	elected := func(w *sim.World) error {
		// While the highest node is paused or cut off, another one rightly leads.
		isolates := func(f sim.Fault) bool {
			return f.For == 0 && (f.Do == sim.Pause || f.Do == sim.Cut || f.Do == sim.Clog)
		}
		if slices.ContainsFunc(w.Script(), isolates) && len(leaders(w)) > 0 {
			return nil
		}
		return highest(w)
	}
	s.Invariants = []sim.Invariant{{Name: oneLeader, Always: single}, {Name: elects, Finally: elected}}
	s.Done = func(w *sim.World) bool { return w.Now() > s.Calm && highest(w) == nil }
	return s
}
