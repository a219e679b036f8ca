package lab

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/paxos"
	"weensydb/machine"
	"weensydb/sim"
)

// The invariants of Paxos.
const (
	oneChosen       = "X1 only one value is chosen"
	chosenProposed  = "X2 a chosen value was proposed"
	decidedChosen   = "X3 a decided value is chosen"
	proposersDecide = "X4 every proposer decides in the end"
)

// backOffSlot is long enough for a rival to finish its ballot.
const backOffSlot = 10 * time.Millisecond

// consensus returns a world with n acceptors. Ann proposes tea at the first start time, and Ben
// proposes coffee at the second, if there is one. Both propose again after a restart.
func consensus(n int, slot time.Duration, starts ...time.Duration) *sim.Scenario {
	proposers := []machine.NodeID{"ann", "ben"}[:len(starts)]
	e := electorate{peers(n), []paxos.Propose{"tea", "coffee"}[:len(starts)]}
	s := &sim.Scenario{
		Nodes: slices.Concat(proposers[:1], e.acceptors, proposers[1:]),
		New: func(id machine.NodeID) machine.Machine {
			if i := slices.Index(proposers, id); i >= 0 {
				return paxos.NewProposer(paxos.Config{ID: i + 1, Proposers: len(proposers), Acceptors: e.acceptors, Timeout: patience, Slot: slot})
			}
			return new(paxos.Acceptor)
		},
		DescribeRecord: paxosRecord,
		React: func(_ *sim.World, n sim.Notice) []sim.Command {
			if i := slices.Index(proposers, n.Node); i >= 0 && n.What == (sim.Restarted{}) {
				return []sim.Command{{Do: e.values[i]}}
			}
			return nil
		},
		Invariants: []sim.Invariant{
			{Name: oneChosen, Always: e.oneChosen},
			{Name: chosenProposed, Always: e.chosenProposed},
			{Name: decidedChosen, Always: e.decidedChosen},
			{Name: proposersDecide, Finally: allProposersDecide},
		},
		End: 2 * time.Second, // enough for several long back-offs after the last fault
	}
	for i, id := range proposers {
		s.Commands = append(s.Commands, sim.Command{After: starts[i], Node: id, Do: e.values[i]})
		s.Links = append(s.Links, sim.Star(id, e.acceptors...)...)
	}
	return s
}

// electorate checks the safety of Paxos.
type electorate struct {
	acceptors []machine.NodeID
	values    []paxos.Propose
}

// chosen returns the proposals that a majority has logged, whether or not any node knows that.
func (e electorate) chosen(w *sim.World) (chosen []paxos.Proposal) {
	voters := map[paxos.Proposal][]machine.NodeID{}
	for _, id := range e.acceptors {
		var previous []byte
		for _, record := range w.Log(id) {
			accepted := record[bytes.IndexByte(record, ' '):]
			if bytes.Equal(accepted, previous) { // a long duel logs thousands of promises
				continue
			}
			previous = accepted
			if _, p := paxos.ReadRecord(record); p.Ballot > 0 && !slices.Contains(voters[p], id) {
				if voters[p] = append(voters[p], id); len(voters[p]) == len(e.acceptors)/2+1 {
					chosen = append(chosen, p)
				}
			}
		}
	}
	return chosen
}

// chosenValue is the Result of Paxos.
func chosenValue(w *sim.World) string {
	isProposer := func(id machine.NodeID) bool { return id == "ann" || id == "ben" }
	chosen := electorate{acceptors: slices.DeleteFunc(slices.Clone(w.Nodes()), isProposer)}.chosen(w)
	if len(chosen) == 0 {
		return "No value is chosen."
	}
	return "The chosen value is " + chosen[0].Value + "."
}

func (e electorate) oneChosen(w *sim.World) error {
	chosen := e.chosen(w)
	for _, p := range chosen {
		if p.Value != chosen[0].Value {
			return fmt.Errorf("majorities accepted %v and %v", chosen[0], p)
		}
	}
	return nil
}

func (e electorate) chosenProposed(w *sim.World) error {
	for _, p := range e.chosen(w) {
		if !slices.Contains(e.values, paxos.Propose(p.Value)) {
			return fmt.Errorf("no client asked for %q", p.Value)
		}
	}
	return nil
}

func (e electorate) decidedChosen(w *sim.World) error {
	for _, n := range w.History() {
		d, ok := n.What.(paxos.Decided)
		if ok && !slices.ContainsFunc(e.chosen(w), func(p paxos.Proposal) bool { return p.Value == string(d) }) {
			return finding.Errorf("%s %v, which no majority has in its logs", finding.ID(n.Node), d)
		}
	}
	return nil
}

func allProposersDecide(w *sim.World) error {
	for _, id := range w.Nodes() {
		if core := w.Core(id); core != nil {
			if p, ok := core.State().(paxos.Proposer); ok && p.Phase != "DECIDED" {
				return finding.Errorf("%s has reached ballot %d without a decision", finding.ID(id), p.Ballot)
			}
		}
	}
	return nil
}

// wrapCores replaces each core of a world by a wrapper around it.
func wrapCores(s *sim.Scenario, wrapper func(machine.Machine) machine.Machine) *sim.Scenario {
	core := s.New
	s.New = func(id machine.NodeID) machine.Machine { return wrapper(core(id)) }
	return s
}

// rivals returns a world in which the majorities of Ann and Ben share only acceptor 2, and his
// PREPARE arrives between her two phases. Random faults come before her ACCEPT arrives.
func rivals(slot time.Duration) *sim.Scenario {
	s := consensus(3, slot, time.Millisecond, 1500*time.Microsecond)
	s.Links = append(sim.Star("ann", "1", "2"), sim.Star("ben", "2", "3")...)
	s.Calm = 3900 * time.Microsecond
	return wrapCores(s, func(m machine.Machine) machine.Machine {
		if p, ok := m.(*paxos.Proposer); ok {
			p.Acceptors = p.Acceptors[p.ID-1:][:2] // it needs both
		}
		return m
	})
}

// forgetfulAcceptor logs what it accepts, but keeps a promise only in memory.
type forgetfulAcceptor struct{ machine.Machine }

func forgetPromises(m machine.Machine) machine.Machine { return forgetfulAcceptor{m} }

// Step implements machine.Machine.
func (a forgetfulAcceptor) Step(e machine.Event) machine.Effects {
	out := a.Machine.Step(e)
	if e.Msg != nil && e.Msg.Kind == "PREPARE" {
		out.Persist = nil
	}
	return out
}

// Clone implements machine.Machine.
func (a forgetfulAcceptor) Clone() machine.Machine { return forgetfulAcceptor{a.Machine.Clone()} }

// duel returns a world in which each proposer's phase 1 falls between the other's two phases.
func duel(slot time.Duration) *sim.Scenario {
	s := consensus(3, slot, time.Millisecond, 4*time.Millisecond)
	return wrapCores(s, func(m machine.Machine) machine.Machine { return &slowProposer{Machine: m} })
}

// slowProposer takes 2 ms between its phases. If only messages took time, and all the same,
// one proposer would always finish before the other could retry.
type slowProposer struct {
	machine.Machine
	held []machine.Msg
}

// Step implements machine.Machine.
func (p *slowProposer) Step(e machine.Event) (out machine.Effects) {
	if e.Timer == "phase 2" {
		out.Send, p.held = p.held, nil
		return out
	}
	if out = p.Machine.Step(e); len(out.Send) > 0 && out.Send[0].Kind == "ACCEPT" {
		out.Send, p.held = nil, out.Send
		out.Timers = append(out.Timers, machine.Timer{Name: "phase 2", After: 2 * time.Millisecond})
	}
	return out
}

// Clone implements machine.Machine.
func (p *slowProposer) Clone() machine.Machine { return &slowProposer{p.Machine.Clone(), p.held} }
