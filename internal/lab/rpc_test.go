package lab

import (
	"slices"
	"testing"

	"weensydb/internal/lab/models/rpc"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
)

// TestExploreCalls explores the calls inside and outside their failure models.
func TestExploreCalls(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for _, c := range []struct {
		name     string
		bounds   sim.Bounds
		violates string
	}{
		{"rpc/one-call", sim.Bounds{}, ""},
		{"rpc/lost-request", sim.Bounds{Losses: 1}, callsReturn},
		{"rpc/retransmit", sim.Bounds{Losses: 2, Timeouts: testutil.Pick(2, 4)}, ""},
		{"rpc/lost-reply", sim.Bounds{Losses: 1, Timeouts: 1}, atMostOnce},
		{"rpc/at-most-once", sim.Bounds{Losses: 1, Repeats: 1, Timeouts: testutil.Pick(1, 3)}, ""},
		{"rpc/amnesia", sim.Bounds{Crashes: 1, Timeouts: 1}, atMostOnce},
		{"rpc/stale-binding", sim.Bounds{Crashes: 1, Losses: 1, Timeouts: testutil.Pick(1, 2)}, ""},
		{"rpc/rebinding", sim.Bounds{Crashes: 1, Timeouts: testutil.Pick(0, 1)}, ""},
	} {
		wantExplored(t, scenarioNamed(t, c.name), c.bounds, c.violates)
	}
}

// TestCallOutcomes checks what the lessons say that the caller learns.
func TestCallOutcomes(t *testing.T) {
	for name, want := range map[string][]rpc.Outcome{
		"rpc/at-most-once":  {rpc.Returned, rpc.Returned},
		"rpc/stale-binding": {rpc.Unknown, rpc.Returned, rpc.NotExecuted, rpc.Returned},
		"rpc/rebinding":     {rpc.Returned, rpc.Unknown, rpc.Returned},
	} {
		s := scenarioNamed(t, name)
		faults, err := s.World.Parse(s.Faults)
		if err != nil {
			t.Fatal(err)
		}
		w := sim.NewWorld(s.World)
		w.Replay(1, faults, nil)
		var got []rpc.Outcome
		for _, n := range w.History() {
			if r, ok := n.What.(rpc.Result); ok {
				got = append(got, r.Outcome)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

// TestDuplicateAcrossRestart shows the limitation that the protocol's facts state.
func TestDuplicateAcrossRestart(t *testing.T) {
	s := bound(1, callAttempts, rpc.Server{CacheReplies: true, RejectStale: true})
	f, err := s.Replay("repeat client->server CALL 1 by 5ms; crash server after persist 2 for 1ms")
	if err != nil || f == nil || f.Invariant != trueOutcome {
		t.Errorf("%v, %v", f, err)
	}
}

// altered is a node whose steps a function replaces.
type altered struct {
	machine.Machine
	step func(machine.Machine, machine.Event) machine.Effects
}

func (a altered) Clone() machine.Machine               { return altered{a.Machine.Clone(), a.step} }
func (a altered) Step(e machine.Event) machine.Effects { return a.step(a.Machine, e) }

func TestCallsCatches(t *testing.T) {
	for _, c := range []struct {
		mutant, violates string
		step             func(machine.Machine, machine.Event) machine.Effects
	}{
		{"a timeout is reported as not executed", trueOutcome, func(m machine.Machine, e machine.Event) machine.Effects {
			out := m.Step(e)
			for i, notice := range out.Notify {
				if r, ok := notice.(rpc.Result); ok && r.Outcome == rpc.Unknown {
					out.Notify[i] = rpc.Result{ID: r.ID, Outcome: rpc.NotExecuted}
				}
			}
			return out
		}},
		{"a server replies without executing", trueOutcome, func(m machine.Machine, e machine.Event) machine.Effects {
			out := m.Step(e)
			if e.Msg != nil {
				out.Persist = nil
			}
			return out
		}},
		{"a retry goes to the other server", atMostOnce, func(m machine.Machine, e machine.Event) machine.Effects {
			if c, ok := m.(*rpc.Client); ok && e.Timer != "" && c.Server == "1" {
				c.Server = "2"
			}
			return m.Step(e)
		}},
		{"leases never expire", callsReturn, func(m machine.Machine, e machine.Event) machine.Effects {
			if _, ok := m.(*rpc.Names); ok && e.Timer != "" {
				return machine.Effects{}
			}
			return m.Step(e)
		}},
	} {
		wantCaught(t, c.mutant, withMutant(in(withDeath(unreliable), named(2, "1", "2"), ""), c.step), c.violates)
	}
}
