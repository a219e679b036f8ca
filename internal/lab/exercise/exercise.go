// Package exercise writes skeletons of protocols for students, and grades their solutions in the
// simulator.
//
// A solution is a program that computes a pure function: it reads an event with a node's state, and
// writes the new state and the effects. One process therefore plays every node
// in every run, and a reply can be reused when its event occurs again.
//
// protocol.go defines the lines, process.go exchanges them, solution.go remembers the replies, and
// node.go connects them to the simulator. grade.go searches for a failure and reduces it. Each
// exercise has a file with its stages, its invariants, which never look at a solution's state, and
// the likely causes of their violations.
//
// Most stages have random faults. Some mistakes need a combination that chance rarely finds, so other
// stages aim their faults at what the solution does: director.go is the mechanism, and restart.go,
// outage.go, aborts.go and paxosschedules.go are the schedules. TestMutants measures what the stages find.
package exercise

import (
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/machine"
	"weensydb/sim"
)

const ms = time.Millisecond

// An Exercise is a protocol to implement.
type Exercise struct {
	Name, Title string

	nodes   int
	notices []string // that a solution may give
	random  bool     // events carry a random number; fewer replies can then be reused
	stages  []stage  // from easy to hard
	causes  []cause

	firstFailure bool // is reported without a search for a smaller one, which makes tests cheaper
}

// A stage is a kind of run.
type stage struct {
	name   string
	faults sim.Model
	setUp  func(*run, *rand.Rand)
}

// A run is a scenario with a random workload. Its invariants must also hold with any subset of its
// faults and optional commands, because a failure is reduced by removing them.
type run struct {
	sim.Scenario
	seed     uint64
	script   sim.Script // if set, the faults to inject instead of random ones
	promised int        // the number of Commands, from the first, that the task says every run has

	// fixedRandom gives each node the same random number in all its events, so that more replies can
	// be reused. It suits a run that does not check liveness.
	fixedRandom bool
	hasOutage   bool // see outageCost and outageLimits
	outageCase  int  // from 0; see withOutage
}

// All returns the exercises, from easy to hard.
func All() []Exercise {
	return []Exercise{lamport(), ricartAgrawala(), bully(), twoPhaseCommit(), rpc(), paxos()}
}

// command schedules a command for a node.
func (r *run) command(at time.Duration, node int, name string, value int) {
	r.Commands = append(r.Commands, sim.Command{After: at, Node: nodeID(node), Do: signal{name, value}})
}

// upTo returns a random whole number of milliseconds below n.
func upTo(random *rand.Rand, n int) time.Duration { return time.Duration(random.IntN(n)) * ms }

// A notice is a signal that a node has given to its program.
type notice struct {
	signal
	node machine.NodeID
	time time.Duration
}

// notices returns the notices so far that have one of the names.
func notices(w *sim.World, names ...string) (all []notice) {
	for _, n := range w.History() {
		if s, ok := n.What.(signal); ok && slices.Contains(names, s.Name) {
			all = append(all, notice{s, n.Node, n.Time})
		}
	}
	return all
}

// of returns the notices of one node.
func of(id machine.NodeID, all []notice) []notice {
	return slices.DeleteFunc(all, func(n notice) bool { return n.node != id })
}

// crashedSince reports whether a node has crashed at or after a time.
func crashedSince(w *sim.World, id machine.NodeID, since time.Duration) bool {
	return crashedIn(w, id, since, w.Now()+1)
}

// crashedIn reports whether a node has crashed at from or later, and before to.
func crashedIn(w *sim.World, id machine.NodeID, from, to time.Duration) bool {
	return slices.ContainsFunc(w.History(), func(n sim.Notice) bool {
		return n.Node == id && n.What == sim.Crashed{} && from <= n.Time && n.Time < to
	})
}

// liveNodes returns the nodes that are up, in the order of their IDs.
func liveNodes(w *sim.World) (all []*node) {
	for _, id := range w.Nodes() {
		if n, up := w.Core(id).(*node); up {
			all = append(all, n)
		}
	}
	return all
}

// eachStep checks a node after each of its steps.
func eachStep(check func(*node) error) func(before, after machine.Machine) error {
	return func(_, after machine.Machine) error { return check(after.(*node)) }
}

// eachNode checks every node that is up.
func eachNode(check func(*sim.World, *node) error) func(*sim.World) error {
	return func(w *sim.World) error {
		for _, n := range liveNodes(w) {
			if err := check(w, n); err != nil {
				return err
			}
		}
		return nil
	}
}

// eachNotice checks each notice that has one of the names, given the earlier ones.
func eachNotice(check func(w *sim.World, n notice, earlier []notice) error, names ...string) func(*sim.World) error {
	return func(w *sim.World) error {
		if history := w.History(); len(history) == 0 || history[len(history)-1].Time < w.Now() {
			return nil
		}
		all := notices(w, names...)
		for i, n := range all {
			if n.time < w.Now() {
				continue // checked after an earlier step
			}
			if err := check(w, n, all[:i]); err != nil {
				return err
			}
		}
		return nil
	}
}
