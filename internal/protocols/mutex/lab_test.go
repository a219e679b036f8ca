package mutex_test

import (
	"testing"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
	"weensydb/sim"
)

// A lesson is a scenario with the faults that make it one. Package lab can list them.
type lesson struct {
	name, line string
	scenario   *sim.Scenario
	script     string
	sees       func(*sim.World) bool // at the end; nil: the invariants say it all
}

func lessons() []lesson {
	const dies = "crash 3 at 50ms" // for ever
	return []lesson{
		{"ra", "three nodes enter once each, with 2(N-1) messages an entry",
			entries(classic(3), 3, 1), "", func(w *sim.World) bool { return w.Tally().Messages == 3*2*(3-1) }},
		{"ra-contention", "five nodes want the lock all the time",
			contend(classic(5)), "", nil},
		{"ra-dead-peer", "one node dies, and nobody enters any more",
			red(contend(classic(3)), "M3 all enter in the end"), dies, nil},
		{"views-dead-peer", "the same with views: the others go on after a lease",
			contend(views(3)), dies, func(w *sim.World) bool { return status(w, "1") == mutex.Open }},
		{"views-partition", "the majority goes on, the minority stands still, and comes back",
			contend(views(5)), "cut 1,2<->3,4,5 at 50ms for 200ms", nil},
		{"views-minority", "two of three are dead: BLOCKED, and the state says who is silent",
			red(contend(views(3)), "M3 all enter in the end"), dies + "\ncrash 2 at 60ms",
			func(w *sim.World) bool { return status(w, "1") == mutex.Blocked }},
		{"views-pause", "a holder sleeps beyond its lease: another enters, with a larger fence",
			contend(views(3)), "pause 1 at 2500µs for 100ms", func(w *sim.World) bool { return lost(w, "1") }},
		{"views-link", "a link is broken for good: one of its ends is left out, and nobody else waits",
			red(contend(views(3)), "M3 all enter in the end"), "cut 1->2 at 5ms",
			func(w *sim.World) bool {
				return status(w, "1") == mutex.Excluded && status(w, "2") == mutex.Open && status(w, "3") == mutex.Open
			}},
		{"views-drift", "clocks are 20 % wrong: a lease is over for others, and not for its holder",
			red(contend(views(3)), "M1 one holder"), "drift 2 by -20%; drift 3 by 20%; cut 2<->* at 7ms for 100ms", nil},
		{"views-amnesia", "a disk has lied: a node forgets how far the clock was, and fences go back",
			red(contend(views(3)), "M2 fences grow"), "lie 1 at 0s for 60ms; crash 1 after event 1 for 600µs; crash 1 after send 1 for 100µs; crash 1 after send 15 for 10ms", nil},
	}
}

func red(s *sim.Scenario, invariant string) *sim.Scenario {
	s.Expect = invariant
	return s
}

func status(w *sim.World, id machine.NodeID) mutex.Status {
	return w.Core(id).State().(mutex.MemberState).Status
}

func lost(w *sim.World, id machine.NodeID) bool {
	for _, n := range w.History() {
		if l, ok := n.What.(mutex.Lost); ok && n.Node == id && l.Why == mutex.ErrLost {
			return true
		}
	}
	return false
}

// TestLessons: each scenario shows what it says.
func TestLessons(t *testing.T) {
	for _, l := range lessons() {
		t.Run(l.name, func(t *testing.T) {
			script, err := l.scenario.Parse(l.script)
			if err != nil {
				t.Fatal(err)
			}
			w := sim.NewWorld(l.scenario)
			f, broken := w.Replay(1, script, nil), ""
			if f != nil {
				broken = f.Invariant
			}
			if broken != l.scenario.Expect {
				t.Errorf("want %q, found %v", l.scenario.Expect, f)
			}
			if l.sees != nil && !l.sees(w) {
				t.Error("it does not show it")
			}
		})
	}
}

// FuzzStep gives both cores messages that nobody has sent. They neither panic nor grow.
func FuzzStep(f *testing.F) {
	f.Add("2", "REQUEST", uint64(7), []byte(`{"lock":"l","time":5,"presence":{"view":{"number":256,"members":["1","2"]},"sent":{"life":1,"time":9},"got":{"life":1,"time":0}}}`))
	f.Add("3", "REPLY", uint64(1)<<63, []byte(`{"lock":"l","time":1}`))
	f.Add("2", "BEAT", uint64(1), []byte(`{"presence":{"view":{"number":18446744073709551615,"members":["2","2"]}}}`))
	f.Fuzz(func(t *testing.T, from, kind string, clock uint64, body []byte) {
		for _, m := range []machine.Machine{mutex.NewClassic("1", names(3)), mutex.NewMember("1", names(3), lease)} {
			m.Step(machine.Event{Recovered: [][]byte{}})
			m.Step(machine.Event{Cmd: mutex.Acquire{Lock: "l"}})
			for range 100 {
				msg := machine.Msg{From: machine.NodeID(from), To: "1", Kind: kind, Clock: clock, Body: body}
				if out := m.Step(machine.Event{Now: time.Second, Msg: &msg}); len(out.Send) > 10 || len(out.Persist) > 1 {
					t.Fatalf("%d messages and %d records for one", len(out.Send), len(out.Persist))
				}
				clock++
			}
			if out := m.Step(machine.Event{Now: time.Second, Cmd: mutex.Release{Lock: "l"}}); len(out.Send) > 10 {
				t.Fatalf("a release sends %d messages", len(out.Send))
			}
		}
	})
}
