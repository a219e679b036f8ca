package lab

import (
	"encoding/json"
	"testing"
	"time"

	"weensydb/internal/lab/models/paxos"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
)

// TestPaxosExplore tries every delivery order, with a crash after each effect.
func TestPaxosExplore(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		size   int // the smallest testutil.Size(0, 1, 2) that runs it
		world  *sim.Scenario
		bounds sim.Bounds
	}{
		{"one acceptor", 0, consensus(1, 0, 0, 0), sim.Bounds{Crashes: 1}},
		{"three acceptors", 1, withoutRetry(consensus(3, 0, 0)), sim.Bounds{Crashes: 1}},
		{"rival majorities", 0, withoutRetry(rivals(0)), sim.Bounds{Crashes: 1}},
		{"rival majorities and a timeout", 2, rivals(0), sim.Bounds{Timeouts: 1}},
		{"rival majorities and a new ballot after the crash", 2, rivals(0), sim.Bounds{Crashes: 1}},
		{"two proposers at three acceptors, on ordered links", 2, in(sim.Model{Ordered: true}, consensus(3, 0, 0, 0), ""), sim.Bounds{}},
	} {
		if c.size > testutil.Size(0, 1, 2) {
			continue
		}
		wantComplete(t, c.name, sim.Exploration{Scenario: c.world, Bounds: c.bounds}.Run(t.Context()), "")
	}
}

// withoutRetry leaves a restarted proposer idle, and so checks only safety.
func withoutRetry(s *sim.Scenario) *sim.Scenario {
	s.React, s.Invariants = nil, s.Invariants[:3]
	return s
}

func TestPaxosExploreCatches(t *testing.T) {
	t.Parallel()
	world := wrapCores(withoutRetry(rivals(0)), forgetPromises)
	r := sim.Exploration{Scenario: world, Bounds: sim.Bounds{Crashes: 1}}.Run(t.Context())
	if r.Failure == nil || r.Failure.Invariant != oneChosen {
		t.Errorf("forgotten promises: %+v", r)
	}
}

// contested has two proposers in the whole failure model.
func contested(acceptors int) *sim.Scenario {
	s := in(withDeath(storm), consensus(acceptors, backOffSlot, 0, time.Millisecond), "")
	s.Calm = 100 * time.Millisecond
	return s
}

func TestPaxosSearch(t *testing.T) {
	t.Parallel()
	runs := testutil.Size(300, 1000, 10_000)
	for acceptors, runs := range map[int]int{3: runs, 4: runs / 10, 5: runs / 10} {
		if r := (sim.Search{Scenario: contested(acceptors), First: *seed, Runs: runs}).Run(t.Context()); r.First != nil {
			t.Errorf("%d acceptors: %v", acceptors, r.First)
		}
	}
}

// paxosMutant lets a flaw alter each message, and the core, before the core's step.
type paxosMutant struct {
	machine.Machine
	flaw func(core machine.Machine, msg *machine.Msg, body *paxos.Message)
}

func (m paxosMutant) Step(e machine.Event) machine.Effects {
	var body paxos.Message
	if e.Msg != nil && json.Unmarshal(e.Msg.Body, &body) == nil {
		e.Msg = new(*e.Msg)
		m.flaw(m.Machine, e.Msg, &body)
		e.Msg.Body, _ = json.Marshal(body)
	}
	return m.Machine.Step(e)
}

func TestPaxosSearchCatches(t *testing.T) {
	catches := func(name, invariant string, flaw func(machine.Machine, *machine.Msg, *paxos.Message)) {
		world := wrapCores(only(invariant, contested(3)), func(m machine.Machine) machine.Machine { return paxosMutant{m, flaw} })
		r := sim.Search{Scenario: world, First: 1, Runs: 10_000}.Run(t.Context())
		t.Logf("%s: %d runs", name, r.Runs)
		if r.First == nil || r.First.Invariant != invariant {
			t.Errorf("%s: %v, want a violation of %q", name, r.First, invariant)
		}
	}
	catches("ignores reported values", oneChosen, func(_ machine.Machine, _ *machine.Msg, body *paxos.Message) {
		body.Accepted = paxos.Proposal{}
	})
	catches("adopts the first reported value, not the highest", oneChosen, func(_ machine.Machine, _ *machine.Msg, body *paxos.Message) {
		body.Accepted.Ballot = min(body.Accepted.Ballot, 1)
	})
	catches("accepts despite a promise", oneChosen, func(core machine.Machine, msg *machine.Msg, _ *paxos.Message) {
		if msg.Kind == "ACCEPT" {
			core.(*paxos.Acceptor).Promised = 0
		}
	})
	catches("counts replies to earlier ballots", oneChosen, func(core machine.Machine, _ *machine.Msg, body *paxos.Message) {
		if p, ok := core.(*paxos.Proposer); ok {
			body.Ballot = p.Ballot
		}
	})
	catches("counts a vote twice", decidedChosen, func(core machine.Machine, msg *machine.Msg, _ *paxos.Message) {
		if p, ok := core.(*paxos.Proposer); ok && len(p.Votes) > 0 {
			msg.From += " again"
		}
	})
	catches("invents a value", chosenProposed, func(_ machine.Machine, _ *machine.Msg, body *paxos.Message) {
		body.Value = "milk"
	})
}

// TestDuelNeverEnds shows that the lesson is blocked by a livelock, and not by its short run.
func TestDuelNeverEnds(t *testing.T) {
	if f := sim.NewWorld(only(proposersDecide, duel(0))).Replay(1, nil, nil); Judge(f).Outcome != Blocked {
		t.Error(Judge(f))
	}
}
