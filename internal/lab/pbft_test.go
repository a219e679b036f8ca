package lab

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/protocols/byzantine"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

func TestPBFTCost(t *testing.T) {
	for _, n := range []int{4, 5, 6, 7} {
		run, f := faultFreePBFT(n).Trace(1, nil)
		sent := map[string]int{}
		for _, e := range run.Events {
			if e.Kind == trace.Send {
				sent[e.Message.Kind]++
			}
		}
		if f != nil || len(sent) != 5 || sent["REQUEST"] != 1 || sent["PRE-PREPARE"] != n-1 || sent["PREPARE"] != (n-1)*(n-1) ||
			sent["COMMIT"] != n*(n-1) || sent["REPLY"] != n {
			t.Errorf("%d replicas: %v, %v", n, sent, f)
		}
	}
}

// TestPBFTLessons checks that the events which each lesson describes happen, in that order.
func TestPBFTLessons(t *testing.T) {
	for name, want := range map[string][]string{
		"view-change":    {`4 decision 1 is "ann 1"`, "2 asking for view 1", "4 asking for view 1", "2 entered view 1", `2 decision 1 is "ann 1"`},
		"lying-primary":  {"2 entered view 1", `ann "ann 1" is accepted as decision 1`},
		"twins":          {`2 decision 1 is "ann 1"`, "2 CERTIFICATE", `4 decision 1 is "ann 1"`, `4 decision 2 is "ben 1"`},
		"checkpoints":    {"1 CHECKPOINT", `1 decision 3 is "ann 3"`},
		"state-transfer": {"3 FETCH", "4 STATE", "3 FETCH", "1 STATE", "3 fetched decisions 1 to 2"},
	} {
		run := namedLesson(t, "pbft/"+name)
		for _, e := range run.Events {
			text := e.Text
			if e.Kind == trace.Send {
				text = e.Message.Kind
			}
			if len(want) > 0 && strings.HasPrefix(string(e.Node)+" "+text, want[0]) {
				want = want[1:]
			}
		}
		if len(want) > 0 {
			t.Errorf("%s: no event %q", name, want[0])
		}
	}
}

// explorable shrinks the state space of a group. It removes retransmission, so clients send at once to
// the backups that are listed. It also removes the messages that cannot affect a replica: replies,
// and those to the silent node.
func explorable(g pbftGroup, silent machine.NodeID, backups ...machine.NodeID) *sim.Scenario {
	s := g.world()
	sound := s.New
	s.New = func(id machine.NodeID) machine.Machine {
		return altered{sound(id), func(m machine.Machine, e machine.Event) machine.Effects {
			out := m.Step(e)
			if e.Cmd != nil {
				for _, to := range backups {
					out.Send = append(out.Send, machine.Msg{To: to, Kind: "REQUEST", Body: out.Send[0].Body})
				}
			}
			out.Timers = slices.DeleteFunc(out.Timers, func(t machine.Timer) bool { return strings.HasPrefix(t.Name, "retransmit") })
			out.Send = slices.DeleteFunc(out.Send, func(m machine.Msg) bool { return m.Kind == "REPLY" || m.Kind == "STATUS" || m.To == silent })
			return out
		}}
	}
	s.Faults.Ordered = true
	s.Invariants = slices.DeleteFunc(s.Invariants, func(i sim.Invariant) bool { return i.Name == requestsDecide })
	return s
}

// TestExplorePBFT explores every order of delivery, within the bounds.
func TestExplorePBFT(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	three := pbftGroup{4, 1, 1, pbftFaults{"4": silentReplica}}
	unordered := explorable(three, "4")
	unordered.Faults.Ordered = false
	unordered.Invariants = append(unordered.Invariants, sim.Invariant{Name: requestsDecide, Always: func(w *sim.World) error {
		if len(slices.Collect(w.Messages())) == 0 && w.Tally().Messages > 0 && len(w.History()) != 3 {
			return fmt.Errorf("%d of 3 replicas have decided", len(w.History()))
		}
		return nil
	}})
	for _, c := range []struct {
		name     string
		world    *sim.Scenario
		bounds   sim.Bounds
		size     int // 0: always; 1: with TEST_FULL; 2: with TEST_LONG
		violates string
	}{
		{"three replicas, unordered links", unordered, sim.Bounds{}, 0, ""},
		{"a crash at every point", explorable(three, "4"), sim.Bounds{Crashes: 1}, 1, ""},
		{"a silent primary is replaced", explorable(pbftGroup{4, 1, 1, pbftFaults{"1": silentReplica}}, "1", "2", "3", "4"), sim.Bounds{Timeouts: 2}, 1, ""},
		{"a view change races with the request", explorable(three, "4", "2"), sim.Bounds{Timeouts: 2}, 2, ""},
		{"twins", explorable(twinPrimary, ""), sim.Bounds{}, 2, ""},
		{"two traitors", explorable(twoTraitors, ""), sim.Bounds{}, 2, sameDecisions},
	} {
		if c.size > testutil.Size(0, 1, 2) {
			continue
		}
		wantComplete(t, c.name, sim.Exploration{Scenario: c.world, Bounds: c.bounds}.Run(t.Context()), c.violates)
	}
}

// TestPBFTCatches: each invariant fails for a broken node.
func TestPBFTCatches(t *testing.T) {
	for violates, change := range map[string]func(machine.NodeID, any) []any{
		sameDecisions: func(id machine.NodeID, notice any) []any {
			if d, ok := notice.(byzantine.Decided); ok && id == "3" {
				d.Request++
				return []any{d}
			}
			return []any{notice}
		},
		decidedOnce: func(_ machine.NodeID, notice any) []any {
			if d, ok := notice.(byzantine.Decided); ok {
				d.Number++
				return []any{notice, d}
			}
			return []any{notice}
		},
		trueResults: func(_ machine.NodeID, notice any) []any {
			if a, ok := notice.(byzantine.Accepted); ok {
				a.Number = 1
				return []any{a}
			}
			return []any{notice}
		},
		requestsDecide: func(id machine.NodeID, notice any) []any {
			if id == "3" {
				return nil
			}
			return []any{notice}
		},
	} {
		s := pbftGroup{4, 1, 2, nil}.world()
		sound := s.New
		s.New = func(id machine.NodeID) machine.Machine {
			return altered{sound(id), func(m machine.Machine, e machine.Event) machine.Effects {
				out := m.Step(e)
				var changed []any
				for _, notice := range out.Notify {
					changed = append(changed, change(id, notice)...)
				}
				out.Notify = changed
				return out
			}}
		}
		if f := sim.NewWorld(s).Run(1); f == nil || f.Invariant != violates {
			t.Errorf("%s: %v", violates, f)
		}
	}
}

func TestSignatureCacheIsExact(t *testing.T) {
	var cache signatureCache
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	public, signature := key.Public().(ed25519.PublicKey), ed25519.Sign(key, []byte("ab"))
	for range 2 {
		if !slices.Equal(cache.sign(key, []byte("ab")), signature) || !cache.verify(public, []byte("ab"), signature) ||
			cache.verify(public, []byte("a"), signature) || cache.verify(public, []byte("b"), append(slices.Clone(signature), 'a')) {
			t.Error("the cache changes a result")
		}
	}
}
