package byzantine

import (
	"flag"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
)

// The scenarios with clients and twins are in package lab. Here the replicas propose values
// themselves, as in 'weensydb peer agree'.

var seed = flag.Uint64("seed", testutil.DefaultSeed(), "the first seed")

const agreement, progress, recovery = "agreement", "progress", "recovery"

// peers returns n replicas, each of which proposes two values. wrap can make them faulty.
func peers(n int, wrap func(*Replica) machine.Machine) *sim.Scenario {
	s := &sim.Scenario{
		Title: fmt.Sprint(n, " peers"), Calm: 5 * testTimeout, End: 200 * testTimeout,
		Faults: sim.Model{Loss: 0.5, Repeat: 0.1, Delay: testTimeout, Crashes: 4, Pauses: 1, Cuts: 4, Clogs: 2, Even: true},
	}
	for i := range n {
		id := machine.NodeID(strconv.Itoa(i))
		s.Nodes = append(s.Nodes, id)
		for j := range 2 {
			s.Commands = append(s.Commands, sim.Command{After: time.Duration(j*(i+1)) * testTimeout / 2, Node: id, Do: Propose{fmt.Sprint(i, ".", j)}})
		}
	}
	s.New = func(id machine.NodeID) machine.Machine {
		return wrap(must(NewReplica(testConfig(n, slices.Index(s.Nodes, id)))))
	}
	s.Done = func(w *sim.World) bool { return w.Now() > s.Calm && unfinished(w) == nil }
	s.Invariants = []sim.Invariant{
		{Name: agreement, Finally: func(w *sim.World) error {
			first := map[uint64]Decided{}
			for _, n := range w.History() {
				if d, ok := n.What.(Decided); ok {
					if other, ok := first[d.Number]; ok && other != d {
						return fmt.Errorf("%v, but at %s %v", other, n.Node, d)
					}
					first[d.Number] = d
				}
			}
			return nil
		}},
		{Name: progress, Finally: unfinished},
		{Name: recovery, Finally: recoverable},
	}
	return s
}

func honest(r *Replica) machine.Machine { return r }

// honestReplicas returns those that are up and not wrapped.
func honestReplicas(w *sim.World) (all []*Replica) {
	for _, id := range w.Nodes() {
		if r, ok := w.Core(id).(*Replica); ok {
			all = append(all, r)
		}
	}
	return all
}

func unfinished(w *sim.World) error {
	all := honestReplicas(w)
	for _, r := range all {
		if r.own != nil || r.decisions() != all[0].decisions() {
			return fmt.Errorf("replica %d: %+v", r.self, r.State())
		}
	}
	return nil
}

// durable returns the state that a restart must preserve.
func durable(r *Replica) []any {
	state := []any{r.view, r.changing, r.installed, r.plan, r.stable, r.history, r.latest, r.own, max(r.executed+1, r.stable.seq)}
	for _, s := range r.slots {
		state = append(state, s.proposal, s.prepared, s.committed, s.vote(commit, r.self), s.vote(checkpoint, r.self))
		if own := s.vote(prepare, r.self); own != nil && own.view == r.view {
			state = append(state, own)
		}
	}
	return state
}

// recoverable restarts a copy of each replica from its log, and one from its compacted log.
func recoverable(w *sim.World) error {
	for _, r := range honestReplicas(w) {
		for _, log := range [][][]byte{w.Log(r.ids[r.self]), r.Compact()} {
			again := must(NewReplica(testConfig(r.n, r.self)))
			if again.Step(machine.Event{Recovered: log}); !reflect.DeepEqual(durable(again), durable(r)) {
				return fmt.Errorf("%+v restarts as %+v", r.State(), again.State())
			}
		}
	}
	return nil
}

func oneLiar(r *Replica) machine.Machine {
	if r.self == 1 {
		return Liar(r)
	}
	return r
}

func TestRandomFaults(t *testing.T) {
	lying := peers(4, oneLiar)
	dying := peers(5, honest) // not of the form 3f+1
	dying.Faults.Deaths = 1
	always := peers(4, honest)
	always.Invariants[2].Always = func(w *sim.World) error {
		if w.Tally().Steps%50 != 0 {
			return nil
		}
		return recoverable(w)
	}
	for _, s := range []*sim.Scenario{always, lying, dying} {
		r := sim.Search{Scenario: s, First: *seed, Runs: testutil.Size(5, 30, 600)}.Run(t.Context())
		t.Logf("%s: %d runs from seed %d, %d steps, %v", s.Title, r.Runs, *seed, r.Steps, r.Took)
		if err := r.Err(s); err != nil {
			t.Error(err)
		}
		cache.Clear()
	}
}

// forgetful persists nothing.
type forgetful struct{ *Replica }

func (f forgetful) Step(e machine.Event) machine.Effects {
	out := f.Replica.Step(e)
	out.Persist = nil
	return out
}

func TestRandomFaultsCatches(t *testing.T) {
	testutil.SoakOnly(t) // see TestRulesAndMutants and TestPersistence
	t.Run("a quorum of 2", func(t *testing.T) {
		wantDisagreement(t, peers(4, func(r *Replica) machine.Machine { smallQuorum(r); return r }))
	})
	t.Run("no log", func(t *testing.T) {
		s := peers(4, func(r *Replica) machine.Machine { return forgetful{r} })
		s.Faults = sim.Model{Crashes: 20, Even: true}
		wantDisagreement(t, s)
	})
	t.Run("unchecked state", func(t *testing.T) {
		mutants.Run(t, "unchecked state", func() { wantDisagreement(t, peers(4, oneLiar)) })
	})
}

func wantDisagreement(t *testing.T, s *sim.Scenario) {
	s.End, s.Invariants = s.Calm, s.Invariants[:1]
	w := sim.NewWorld(s)
	for seed := uint64(1); seed <= 2000; seed++ {
		if f := w.Run(seed); f != nil && f.Invariant == agreement {
			t.Logf("seed %d: %s", seed, f.Reason)
			return
		}
	}
	t.Error("not caught")
}
