package lab

import (
	"fmt"
	"slices"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/clocks"
	"weensydb/internal/protocols/clock"
	"weensydb/machine"
	"weensydb/sim"
)

// The invariants of clocks.
const (
	causesFirst        = "K1 a cause has an earlier timestamp than its effect"
	totalOrder         = "K2 any two events are ordered"
	detectsConcurrency = "K3 concurrent events are not ordered"
)

func physicalClock(int) clocks.Physical  { return clocks.Physical{} }
func lamportClock(id int) clocks.Lamport { return clocks.Lamport{ID: id} }
func vectorClock(id int) clocks.Vector   { return clocks.Vector{Time: make(clock.Vector, 3), ID: id} }

// timestamped returns a world in which messages go from process 1 through 2 to 3, and 1 and 3 also
// have local events. It checks the named invariants.
func timestamped[C clocks.Clock[C]](zero func(id int) C, invariants ...string) *sim.Scenario {
	nodes := peers(3)
	s := &sim.Scenario{
		Nodes:    nodes,
		New:      func(id machine.NodeID) machine.Machine { return clocks.NewProcess(zero(slices.Index(nodes, id) + 1)) },
		Describe: clocks.Describe[C],
		Commands: []sim.Command{
			{After: 90 * time.Millisecond, Node: "3", Do: clocks.Action{Name: "count stock"}},
			{After: 95 * time.Millisecond, Node: "1", Do: clocks.Action{Name: "fill cart"}},
			{After: 99 * time.Millisecond, Node: "1", Do: clocks.Action{Name: "ORDER", To: "2"}},
			{After: 105 * time.Millisecond, Node: "2", Do: clocks.Action{Name: "SHIP", To: "3"}},
			{After: 110 * time.Millisecond, Node: "1", Do: clocks.Action{Name: "log out"}},
		},
	}
	for _, name := range invariants {
		s.Invariants = append(s.Invariants, sim.Invariant{Name: name, Always: func(w *sim.World) error {
			return checkTimestamps[C](name, w.History())
		}})
	}
	return s
}

// checkTimestamps checks an invariant for every pair of events.
func checkTimestamps[C clocks.Clock[C]](invariant string, history []sim.Notice) error {
	for j, past := range happenedBefore[C](history) {
		for i, causal := range slices.Backward(past) { // report the closest pair
			a, isA := history[i].What.(clocks.Stamped[C])
			b, isB := history[j].What.(clocks.Stamped[C])
			if !isA || !isB {
				continue
			}
			switch before, after := a.Time.Before(b.Time), b.Time.Before(a.Time); {
			case invariant == causesFirst && causal && !before:
				return finding.Inversion{
					Cause:  finding.Event{Action: a.Action.String(), Time: a.Time.String()},
					Effect: finding.Event{Action: b.Action.String(), Time: b.Time.String()},
				}
			case invariant == totalOrder && before == after:
				return fmt.Errorf("%v ties with %v", a, b)
			case invariant == detectsConcurrency && !causal && (before || after):
				return fmt.Errorf("the timestamps order %v and %v, but neither happened before the other", a, b)
			}
		}
	}
	return nil
}

// happenedBefore computes the relation from its definition, without a clock: for i < j, past[j][i]
// says that steps within a process and messages lead from notice i to notice j.
func happenedBefore[C clocks.Clock[C]](history []sim.Notice) (past [][]bool) {
	for j, n := range history {
		past = append(past, make([]bool, j))
		send := sendOf[C](history[:j], n)
		for i := range j {
			if i != send && history[i].Node != n.Node {
				continue
			}
			past[j][i] = true
			for k, earlier := range past[i] {
				past[j][k] = past[j][k] || earlier
			}
		}
	}
	return past
}

// sendOf returns the index of the send that n receives, or -1. If the sender crashed before it
// reported the send, the crash stands for it.
func sendOf[C clocks.Clock[C]](history []sim.Notice, n sim.Notice) int {
	receipt, _ := n.What.(clocks.Stamped[C])
	crash := -1
	for i, earlier := range history {
		if earlier.Node != receipt.From {
			continue
		}
		switch e := earlier.What.(type) {
		case sim.Crashed:
			crash = i
		case clocks.Stamped[C]:
			if e.Name == receipt.Name {
				return i
			}
		}
	}
	return crash
}
