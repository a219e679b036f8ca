package lab

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/protocols/commit"
	"weensydb/machine"
	"weensydb/sim"
)

const (
	coordinator = machine.NodeID("c")
	patience    = 20 * time.Millisecond
)

// The invariants of a transaction. Those of package commit have the same numbers.
const (
	agreement = "C1 all or nothing"
	decision  = "C6 all decide in the end"
)

// Transaction returns a world with a coordinator and n workers, each of which holds a
// lock, and one transaction.
func Transaction(n int) *sim.Scenario {
	return &sim.Scenario{
		Nodes: append([]machine.NodeID{coordinator}, peers(n)...),
		New: func(id machine.NodeID) machine.Machine {
			if id == coordinator {
				return commit.NewCoordinator(patience)
			}
			return commit.NewWorker(patience, "account "+string(id))
		},
		DescribeRecord: commitRecord,
		Commands:       []sim.Command{{After: time.Millisecond, Node: coordinator, Do: commit.Begin{Workers: peers(n)}}},
		Invariants: []sim.Invariant{
			{Name: agreement, Always: agree},
			{Name: "C2 all have voted", Always: allVoted},
			{Name: "C3 logged before it is said", Always: saidIsLogged},
			{Name: "C4 no change of mind", Step: mindKept},
			{Name: decision, Finally: allDecide},
		},
	}
}

// agree looks at what the programs were told in all lives.
func agree(w *sim.World) error {
	first := map[string]machine.NodeID{}
	for _, n := range w.History() {
		if d, ok := n.What.(commit.Decided); ok {
			first[d.State] = n.Node
		}
	}
	if len(first) > 1 {
		return finding.Errorf("%s committed but %s aborted",
			finding.Node("node", first[commit.Commit]), finding.Node("node", first[commit.Abort]))
	}
	return nil
}

func allVoted(w *sim.World) error {
	c := w.Core(coordinator)
	if c == nil || stateOf(c) != commit.Commit {
		return nil
	}
	for _, id := range c.State().(commit.CoordinatorState).Workers {
		if !logged(w, id, commit.Ready) {
			return finding.Errorf("the coordinator committed but %s never prepared", finding.Node("worker", id))
		}
	}
	return nil
}

// saidIsLogged looks at all messages that are on their way.
func saidIsLogged(w *sim.World) error {
	for m := range w.Messages() {
		state := m.Kind
		switch m.Kind {
		case commit.Yes:
			state = commit.Ready
		case commit.No:
			state = commit.Abort
		case commit.Ack:
			state = commit.Commit
		case commit.Prepare, commit.Inquire:
			continue
		}
		if m.From == coordinator && state != commit.Commit {
			continue // presumed abort
		}
		if !logged(w, m.From, state) {
			return finding.Errorf("%s sent %s before logging it", finding.Node("node", m.From), m.Kind)
		}
	}
	return nil
}

// logged reports whether a node has logged that it is in a state.
func logged(w *sim.World, id machine.NodeID, state string) bool {
	for _, record := range w.Log(id) {
		if bytes.Contains(record, []byte(`"state":"`+state+`"`)) {
			return true
		}
	}
	return false
}

// transactionResult is the Result of two-phase commit.
func transactionResult(w *sim.World) string {
	if slices.ContainsFunc(w.Nodes(), func(id machine.NodeID) bool { return logged(w, id, commit.Commit) }) {
		return "The transaction is committed."
	}
	return "The transaction is not committed."
}

func mindKept(before, after machine.Machine) error {
	b, a := stateOf(before), stateOf(after)
	if b != a && (b == commit.Commit || b == commit.Abort) {
		return fmt.Errorf("state changed from %s to %s", b, a)
	}
	return nil
}

func stateOf(m machine.Machine) string {
	switch s := m.State().(type) {
	case commit.CoordinatorState:
		return s.State
	case commit.WorkerState:
		return s.State
	}
	return ""
}

// allDecide wants the transaction to be over at every node that is up.
func allDecide(w *sim.World) error {
	for _, id := range w.Nodes() {
		core := w.Core(id)
		if core == nil {
			continue
		}
		switch state := stateOf(core); {
		case state == commit.Ready:
			return undecided(w, id, core.State().(commit.WorkerState))
		case state != commit.Commit && state != commit.Abort && (id != coordinator || state == commit.Wait):
			return finding.Errorf("%s is still in %s", finding.Node("node", id), state)
		}
	}
	if c, ok := w.Core(coordinator).(*commit.Coordinator); ok {
		if s := c.State().(commit.CoordinatorState); s.State == commit.Commit && len(s.Silent) > 0 {
			return finding.Unacknowledged{Coordinator: coordinator, Silent: s.Silent}
		}
	}
	return nil
}

// undecided says what it means that a worker does not know the decision.
func undecided(w *sim.World, id machine.NodeID, s commit.WorkerState) error {
	f := finding.Undecided{Node: id, Locks: s.Locks}
	if s.Blocked {
		f.BlockedFor = (w.Clock(id) - s.Since).String()
	}
	return f
}
