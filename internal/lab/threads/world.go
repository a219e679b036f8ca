package threads

import (
	"errors"
	"fmt"
	"time"

	"weensydb/machine"
	"weensydb/sim"
)

// World returns the program as a scenario of the simulator. Without faults its threads run in
// step; random runs delay their operations.
func (p *Program) World() *sim.Scenario {
	program := func() *Program { return p }
	s := &sim.Scenario{
		New: func(id machine.NodeID) machine.Machine {
			if id == memoryNode {
				return newMemory(program)
			}
			return &threadCore{program: program, id: number(string(id))}
		},
		Faults: sim.Model{Delay: 100 * time.Millisecond, Ordered: true},
	}
	for i := range p.threads {
		s.Nodes = append(s.Nodes, threadNode(i+1))
		s.Commands = append(s.Commands, sim.Command{Node: threadNode(i + 1), Do: "start"})
	}
	s.Nodes = append(s.Nodes, memoryNode)
	s.Links = sim.Star(memoryNode, s.Nodes...)
	for _, l := range p.limits {
		s.Invariants = append(s.Invariants, sim.Invariant{Name: l.invariant, Always: l.holds})
	}
	s.Invariants = append(s.Invariants,
		sim.Invariant{Name: Progress, Finally: p.allFinished},
		sim.Invariant{Name: p.total.invariant, Finally: p.total.holds})
	return s
}

func (l Limit) holds(w *sim.World) error {
	for _, id := range w.Nodes() {
		if t, ok := w.Core(id).(*threadCore); ok && t.violation.Invariant == l.invariant {
			return l.violatedBy(t.observed)
		}
	}
	return nil
}

// allFinished names the cause if a thread has not finished: a fault, or else a deadlock.
func (p *Program) allFinished(w *sim.World) error {
	memory, up := w.Core(memoryNode).(*memoryCore)
	if !up {
		return errors.New("the memory has crashed")
	}
	for id := 1; id <= len(p.threads); id++ {
		t, up := w.Core(threadNode(id)).(*threadCore)
		if !up || t.phase == idle {
			return fmt.Errorf("thread %d has crashed or never started", id)
		}
		if _, blocked := memory.waitsFor(id); !blocked && t.phase == running {
			return fmt.Errorf("thread %d is still in %s when the run ends", id, t.call())
		}
	}
	if len(memory.waiters) > 0 {
		return memory.deadlock(p)
	}
	return nil
}

// holds is checked after allFinished, so the memory is up.
func (t total) holds(w *sim.World) error {
	memory := w.Core(memoryNode).(*memoryCore)
	if found, ok := t.check(func(v Var) int { return memory.values[v] }); !ok {
		return found
	}
	return nil
}
