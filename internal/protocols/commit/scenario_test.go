package commit_test

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"weensydb/internal/lab"
	"weensydb/internal/protocols/commit"
	"weensydb/machine"
	"weensydb/sim"
)

const (
	coordinator = machine.NodeID("c")
	patience    = 20 * time.Millisecond
)

// workers are those of a transaction: 1, 2 and so on.
func workers(n int) (ids []machine.NodeID) {
	for i := range n {
		ids = append(ids, machine.NodeID(strconv.Itoa(i+1)))
	}
	return ids
}

// transaction is the laboratory's world with n workers, each of which holds a lock. It has the
// invariants of the package's documentation.
func transaction(title string, n int) *sim.Scenario {
	s := lab.Transaction(n)
	s.Title = title
	return s
}

// failures is the failure model of the protocol.
var failures = sim.Model{
	Loss: 0.3, Repeat: 0.3, Delay: 2 * patience, Drift: 0.3, Crashes: 4, Pauses: 2, Cuts: 2, Clogs: 2,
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

func stateOf(m machine.Machine) string {
	switch s := m.State().(type) {
	case commit.CoordinatorState:
		return s.State
	case commit.WorkerState:
		return s.State
	}
	return ""
}

// forgetting returns s with a coordinator that forgets a transaction when it may, and
// then knows as much of it as of any other. What is left to check is what the workers do.
func forgetting(s *sim.Scenario) *sim.Scenario {
	sound := s.New
	s.New = func(id machine.NodeID) machine.Machine {
		if id == coordinator {
			return &forgetful{Machine: sound(id)}
		}
		return sound(id)
	}
	s.Invariants = slices.DeleteFunc(s.Invariants, func(i sim.Invariant) bool { return i.Step != nil })
	return s
}

// forgetful is a coordinator with an owner that keeps its log.
type forgetful struct{ machine.Machine }

var forgotten = []byte("{}")

func (f *forgetful) Step(e machine.Event) machine.Effects {
	if n := len(e.Recovered); n > 0 && bytes.Equal(e.Recovered[n-1], forgotten) {
		e.Recovered = [][]byte{}
	}
	effects := f.Machine.Step(e)
	if stateOf(f) == commit.Commit && slices.Contains(effects.Notify, any(commit.Finished{})) {
		effects.Persist = append(effects.Persist, forgotten)
		f.Machine = commit.NewCoordinator(patience)
	}
	return effects
}

func (f *forgetful) Clone() machine.Machine { return &forgetful{f.Machine.Clone()} }
