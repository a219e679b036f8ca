package lab

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
	"weensydb/sim"
)

const (
	counter = "counter"             // the lock that all want
	visit   = 3 * time.Millisecond  // in the critical section
	lease   = 40 * time.Millisecond // of a mutex.Member
)

// The invariants of mutual exclusion.
const (
	oneAtATime = "M1 one holder at a time"
	newerFence = "M2 fences grow"
	progress   = "M3 all enter in the end"
)

// peers are the nodes 1, 2 and so on.
func peers(n int) []machine.NodeID {
	ids := make([]machine.NodeID, n)
	for i := range ids {
		ids[i] = machine.NodeID(strconv.Itoa(i + 1))
	}
	return ids
}

// Classic returns a world of n nodes of Ricart and Agrawala's algorithm. In each of
// them a program enters its critical section so many times.
func Classic(n, entries int) *sim.Scenario {
	return mutexWorld(n, entries, func(id machine.NodeID) machine.Machine { return mutex.NewClassic(id, peers(n)) })
}

// Views returns the same world with the extension by membership views.
func Views(n, entries int) *sim.Scenario {
	return mutexWorld(n, entries, func(id machine.NodeID) machine.Machine { return mutex.NewMember(id, peers(n), lease) })
}

func mutexWorld(n, entries int, core func(machine.NodeID) machine.Machine) *sim.Scenario {
	s := &sim.Scenario{Nodes: peers(n), New: core, React: visitor(entries, visit), DescribeRecord: membershipRecord}
	for _, id := range s.Nodes {
		s.Commands = append(s.Commands, acquire(id, 0))
	}
	s.Invariants = []sim.Invariant{oneHolder, fencesGrow, allEnter(s, entries)}
	s.Done = func(w *sim.World) bool { return len(holders(w)) == 0 && len(waiting(w, s, entries)) == 0 }
	return s
}

// acquire is the wish of a program to enter.
func acquire(id machine.NodeID, caller int) sim.Command {
	return sim.Command{After: time.Millisecond, Node: id, Do: mutex.Acquire{Lock: counter, Caller: uint64(caller)}}
}

// visitor is a program that enters so many times, and stays so long. It wants the lock
// again if it has lost it, and when it restarts.
func visitor(entries int, stay time.Duration) func(*sim.World, sim.Notice) []sim.Command {
	return func(w *sim.World, n sim.Notice) []sim.Command {
		left := entries - entered(w, n.Node)
		next := acquire(n.Node, len(w.History()))
		switch what := n.What.(type) {
		case mutex.Granted:
			release := sim.Command{After: stay, Do: mutex.Release{Lock: counter, Caller: what.Caller}}
			if next.After += stay; left > 0 {
				return []sim.Command{release, next}
			}
			return []sim.Command{release}
		case mutex.Lost:
			if left > 0 && what.Why != mutex.ErrBusy {
				return []sim.Command{next}
			}
		case sim.Restarted:
			if left > 0 {
				return []sim.Command{next}
			}
		}
		return nil
	}
}

// entered counts the entries of a node.
func entered(w *sim.World, id machine.NodeID) (n int) {
	for _, notice := range w.History() {
		if _, ok := notice.What.(mutex.Granted); ok && notice.Node == id {
			n++
		}
	}
	return n
}

var oneHolder = sim.Invariant{Name: oneAtATime, Always: func(w *sim.World) error {
	if all := holders(w); len(all) > 1 {
		return finding.Conflict{Nodes: all, Action: "are in their critical sections"}
	}
	return nil
}}

func holders(w *sim.World) (all []machine.NodeID) {
	for _, id := range w.Nodes() {
		holder, up := w.Core(id).(interface {
			Holds(lock string, now time.Duration) bool
		})
		if up && holder.Holds(counter, w.Clock(id)) {
			all = append(all, id)
		}
	}
	return all
}

var fencesGrow = sim.Invariant{Name: newerFence, Always: func(w *sim.World) error {
	var last *mutex.Granted
	for _, n := range slices.Backward(w.History()) {
		grant, ok := n.What.(mutex.Granted)
		switch {
		case !ok:
		case last == nil:
			last = &grant
		case grant.Fence >= last.Fence:
			return fmt.Errorf("fencing token %d was granted after %d", last.Fence, grant.Fence)
		default:
			return nil
		}
	}
	return nil
}}

// allEnter wants every program that still runs to have done what it wanted.
func allEnter(s *sim.Scenario, entries int) sim.Invariant {
	return sim.Invariant{Name: progress, Finally: func(w *sim.World) error {
		up := slices.DeleteFunc(waiting(w, s, entries), func(id machine.NodeID) bool { return w.Core(id) == nil })
		if len(up) > 0 {
			return finding.Starved{Nodes: up}
		}
		return nil
	}}
}

// waiting returns the nodes whose programs have not entered as often as they want, and still can.
func waiting(w *sim.World, s *sim.Scenario, entries int) (all []machine.NodeID) {
	for _, c := range s.Commands {
		if entered(w, c.Node) < entries && !w.Gone(c.Node) {
			all = append(all, c.Node)
		}
	}
	return all
}
