package commit_test

import (
	"flag"
	"fmt"
	"testing"

	"weensydb/internal/protocols/commit"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
)

var (
	seed  = flag.Uint64("seed", testutil.DefaultSeed(), "the first seed of a search")
	seeds = flag.Int("seeds", 500, "how many runs a scenario has in a search")
)

// A flaw makes a node's core do something else than it should.
type flaw struct {
	name string
	node func(machine.NodeID) bool // whose cores have it
	step func(core machine.Machine, e machine.Event) machine.Effects
}

// flawed is a core with a flaw.
type flawed struct {
	machine.Machine
	*flaw
}

func (f flawed) Step(e machine.Event) machine.Effects { return f.step(f.Machine, e) }
func (f flawed) Clone() machine.Machine               { return flawed{f.Machine.Clone(), f.flaw} }

// with returns a scenario whose nodes have a flaw.
func with(f flaw, s *sim.Scenario) *sim.Scenario {
	sound := s.New
	s.Title = f.name
	s.New = func(id machine.NodeID) machine.Machine {
		if f.node(id) {
			return flawed{sound(id), &f}
		}
		return sound(id)
	}
	return s
}

func isCoordinator(id machine.NodeID) bool { return id == coordinator }
func isWorker(id machine.NodeID) bool      { return id != coordinator }

// unlogged is a step that forgets to log if the event is of that kind.
func unlogged(when func(machine.Event) bool) func(machine.Machine, machine.Event) machine.Effects {
	return func(core machine.Machine, e machine.Event) machine.Effects {
		effects := core.Step(e)
		if when(e) {
			effects.Persist = nil
		}
		return effects
	}
}

func isMessage(kind string) func(machine.Event) bool {
	return func(e machine.Event) bool { return e.Msg != nil && e.Msg.Kind == kind }
}

func isTimer(e machine.Event) bool { return e.Timer != "" }

// flaws are mistakes that people make.
var flaws = []flaw{
	{"a worker votes before its log knows", isWorker, unlogged(isMessage(commit.Prepare))},
	{"a worker in INIT answers before its log knows that it aborts", isWorker, unlogged(isMessage(commit.Inquire))},
	{"a worker whose patience ends in INIT aborts without a record", isWorker, unlogged(isTimer)},
	{"a worker acknowledges before its log knows", isWorker, unlogged(isMessage(commit.Commit))},
	{"the coordinator forgets its decision", isCoordinator, unlogged(isMessage(commit.Yes))},
	{"a worker in READY aborts by itself", isWorker, func(core machine.Machine, e machine.Event) machine.Effects {
		if isTimer(e) {
			e = machine.Event{Now: e.Now, Msg: &machine.Msg{Kind: commit.Abort}}
		}
		return core.Step(e)
	}},
	{"a worker takes READY from a peer for a COMMIT", isWorker, func(core machine.Machine, e machine.Event) machine.Effects {
		if isMessage(commit.Ready)(e) {
			e = machine.Event{Now: e.Now, Msg: &machine.Msg{From: e.Msg.From, Kind: commit.Commit}}
		}
		return core.Step(e)
	}},
	{"the coordinator counts votes, not voters", isCoordinator, func(core machine.Machine, e machine.Event) machine.Effects {
		if silent := core.State().(commit.CoordinatorState).Silent; isMessage(commit.Yes)(e) && len(silent) > 0 {
			e.Msg = &machine.Msg{From: silent[0], Kind: commit.Yes}
		}
		return core.Step(e)
	}},
	{"the coordinator commits though a vote is missing", isCoordinator, func(core machine.Machine, e machine.Event) machine.Effects {
		s := core.State().(commit.CoordinatorState)
		effects := core.Step(e)
		if isTimer(e) && s.State == commit.Wait {
			effects.Persist = [][]byte{fmt.Appendf(nil, `{"state":"COMMIT"}`)}
			for i := range effects.Send {
				effects.Send[i].Kind = commit.Commit
			}
		}
		return effects
	}},
	{"the coordinator forgets the transaction at the first acknowledgement", isCoordinator, func(core machine.Machine, e machine.Event) machine.Effects {
		if isMessage(commit.Ack)(e) {
			core.(*forgetful).Machine = commit.NewCoordinator(patience)
		}
		return core.Step(e)
	}},
}

// TestSearch plays runs with every fault that the protocol has to bear.
func TestSearch(t *testing.T) {
	t.Logf("seeds %d to %d", *seed, *seed+uint64(*seeds)-1)
	for n := 1; n <= 4; n++ {
		for _, s := range []*sim.Scenario{
			transaction(fmt.Sprintf("%d workers", n), n),
			forgetting(transaction(fmt.Sprintf("%d workers, and a coordinator that forgets", n), n)),
		} {
			s.Faults = failures
			r := sim.Search{Scenario: s, First: *seed, Runs: *seeds}.Run(t.Context())
			t.Logf("%s: %d runs, %d steps", s.Title, r.Runs, r.Steps)
			if r.First != nil {
				t.Error(r.First)
			}
		}
	}
}

// TestSearchCatches searches for what is wrong with every flaw.
func TestSearchCatches(t *testing.T) {
	for _, f := range flaws {
		t.Run(f.name, func(t *testing.T) {
			s := with(f, forgetting(transaction("", 3)))
			s.Faults = failures
			r := sim.Search{Scenario: s, First: *seed, Runs: 20000}.Run(t.Context())
			if r.First == nil {
				t.Fatalf("nothing found in %d runs", r.Runs)
			}
			t.Logf("%d runs: %v", r.Runs, r.First)
		})
	}
}
