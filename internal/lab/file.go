package lab

import (
	"encoding/json"
	"fmt"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
	"weensydb/sim"
)

// store is the node that has the file which the lock protects.
const store = machine.NodeID("file")

// The messages between a writer and the file.
const (
	writeKind  = "WRITE"  // the fence of the lock is in the body
	refuseKind = "REFUSE" // you come too late
)

// write is the command of a program that holds the lock, as far as it knows.
type write struct{ Fence uint64 }

func (w write) String() string { return fmt.Sprintf("write the file, fencing token %d", w.Fence) }

// writer is a node that can write to the file, beside what its core does.
type writer struct{ machine.Machine }

// Step is that of machine.Machine.
func (w writer) Step(e machine.Event) machine.Effects {
	if cmd, ok := e.Cmd.(write); ok {
		body, _ := json.Marshal(cmd.Fence) // a number
		return machine.Effects{Send: []machine.Msg{{To: store, Kind: writeKind, Body: body}}}
	}
	return w.Machine.Step(e)
}

// Holds is that of the core, for M1.
func (w writer) Holds(lock string, now time.Duration) bool {
	return w.Machine.(*mutex.Member).Holds(lock, now)
}

// Clone is that of machine.Machine.
func (w writer) Clone() machine.Machine { return writer{w.Machine.Clone()} }

// file takes what it is sent; or, if it is careful, nothing with an old fence.
type file struct {
	careful bool
	Fences  []uint64 `json:"fences"`  // of what was written, in this order
	Refused int      `json:"refused"` // writes that came too late
}

// Step is that of machine.Machine.
func (f *file) Step(e machine.Event) (out machine.Effects) {
	var fence uint64
	if e.Msg == nil || e.Msg.Kind != writeKind || json.Unmarshal(e.Msg.Body, &fence) != nil {
		return out
	}
	if n := len(f.Fences); f.careful && n > 0 && fence < f.Fences[n-1] {
		f.Refused++
		out.Send = []machine.Msg{{To: e.Msg.From, Kind: refuseKind}}
		return out
	}
	f.Fences = append(f.Fences[:len(f.Fences):len(f.Fences)], fence)
	return out
}

// State is that of machine.Machine.
func (f *file) State() any { return *f }

// Clone is that of machine.Machine.
func (f *file) Clone() machine.Machine {
	clone := *f
	return &clone
}

// File returns a world of two nodes that write to a file while they hold the lock. If it
// is careful the file looks at the fences.
func File(careful bool) *sim.Scenario {
	s := Views(3, 1)
	node, program := s.New, visitor(1, 3*visit)
	s.Nodes = append(s.Nodes, store)
	s.New = func(id machine.NodeID) machine.Machine {
		if id == store {
			return &file{careful: careful}
		}
		return writer{node(id)}
	}
	s.React = func(w *sim.World, n sim.Notice) []sim.Command {
		if n.Node == store {
			return nil
		}
		if grant, ok := n.What.(mutex.Granted); ok { // it writes, and then releases the lock
			return append([]sim.Command{{After: 2 * visit, Do: write{grant.Fence}}}, program(w, n)...)
		}
		return program(w, n)
	}
	s.Invariants = append([]sim.Invariant{inOrder}, s.Invariants...)
	entered := s.Done
	s.Done = func(w *sim.World) bool {
		f, up := w.Core(store).(*file)
		return up && entered(w) && len(f.Fences)+f.Refused >= len(s.Commands)
	}
	return s
}

const noLateWrite = "F1 no late write"

var inOrder = sim.Invariant{Name: noLateWrite, Always: func(w *sim.World) error {
	f, up := w.Core(store).(*file)
	if !up {
		return nil
	}
	if n := len(f.Fences); n > 1 && f.Fences[n-1] < f.Fences[n-2] {
		return fmt.Errorf("a write with fencing token %d overwrote one with token %d", f.Fences[n-1], f.Fences[n-2])
	}
	return nil
}}
