package mutex_test

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// Tests of the three cores that are built on an election.

const longLease = 50 * time.Millisecond // a heartbeat period is then longer than a round trip

var electedCores = map[string]func(machine.NodeID, []machine.NodeID) holder{
	"coordinator": func(id machine.NodeID, all []machine.NodeID) holder { return mutex.NewCoordinator(id, all, longLease) },
	"ring": func(id machine.NodeID, all []machine.NodeID) holder {
		return mutex.NewRing(id, all, longLease, time.Millisecond)
	},
	"leadership": func(id machine.NodeID, all []machine.NodeID) holder { return mutex.NewLeadership(id, all, longLease) },
}

func eachCore(t *testing.T, f func(t *testing.T, core string)) {
	for _, core := range []string{"coordinator", "ring", "leadership"} {
		t.Run(core, func(t *testing.T) { f(t, core) })
	}
}

// group returns n nodes whose programs do nothing.
func group(core string, n int) *sim.Scenario {
	return &sim.Scenario{
		Title: core, Nodes: names(n), End: 12 * longLease,
		New:        func(id machine.NodeID) machine.Machine { return electedCores[core](id, names(n)) },
		Invariants: []sim.Invariant{oneHolder(names(n)), fencesGrow},
	}
}

// stormy returns a group whose programs contend for the lock under every fault of the failure
// model. Afterwards, every live node must enter again; for leadership, the highest one.
func stormy(core string, n int) *sim.Scenario {
	s := contend(group(core, n))
	react := s.React
	s.React = func(w *sim.World, n sim.Notice) []sim.Command {
		if lost, ok := n.What.(mutex.Lost); ok && errors.Is(lost.Why, mutex.ErrLost) { // also if deposed
			lost.Why = mutex.ErrLost
			n.What = lost
		}
		return react(w, n)
	}
	s.Faults = sim.Model{
		Loss: 0.2, Repeat: 0.3, Delay: 3 * longLease, Drift: 0.1, Crashes: 3, Pauses: 3, Cuts: 4, Clogs: 2, Deaths: (n - 1) / 2, Even: true,
	}
	s.Calm, s.End = 8*longLease, 30*longLease
	starved := func(w *sim.World) []machine.NodeID {
		waiting := slices.DeleteFunc(slices.Clone(s.Nodes), w.Gone)
		if core == "leadership" {
			waiting = waiting[len(waiting)-1:]
		}
		for _, n := range slices.Backward(w.History()) {
			if n.Time <= s.Calm {
				break
			}
			if _, ok := n.What.(mutex.Granted); ok {
				waiting = slices.DeleteFunc(waiting, func(id machine.NodeID) bool { return id == n.Node })
			}
		}
		return waiting
	}
	s.Done = func(w *sim.World) bool { return w.Now() > s.Calm && len(starved(w)) == 0 }
	s.Invariants = append(s.Invariants, sim.Invariant{Name: "progress", Finally: func(w *sim.World) error {
		if ids := starved(w); len(ids) > 0 {
			return fmt.Errorf("%v have not entered since the last fault", ids)
		}
		return nil
	}})
	return s
}

func TestSearchElected(t *testing.T) {
	eachCore(t, func(t *testing.T, core string) {
		for _, c := range []struct{ nodes, runs int }{{1, *runs / 50}, {2, *runs / 50}, {3, *runs / 10}, {5, *runs / 50}} {
			r := sim.Search{Scenario: stormy(core, c.nodes), First: *seed, Runs: testutil.Pick((c.runs+3)/4, c.runs)}.Run(t.Context())
			t.Logf("%d nodes: %d runs, %d steps, %v", c.nodes, r.Runs, r.Steps, r.Took)
			if r.First != nil {
				t.Error(r.First)
			}
		}
	})
}

// mutant is a core that misreads its events.
type mutant struct {
	holder
	change func(*machine.Event)
}

func (m mutant) Clone() machine.Machine { return mutant{m.holder.Clone().(holder), m.change} }

func (m mutant) Step(e machine.Event) machine.Effects {
	m.change(&e)
	return m.holder.Step(e)
}

// misread replaces a pattern in the bodies of messages of one kind.
func misread(kind, pattern, replacement string) func(*machine.Event) {
	re := regexp.MustCompile(pattern)
	return func(e *machine.Event) {
		if e.Msg != nil && e.Msg.Kind == kind {
			msg := *e.Msg
			msg.Body = re.ReplaceAll(msg.Body, []byte(replacement))
			e.Msg = &msg
		}
	}
}

// TestSearchElectedCatches starts from a fixed seed, so that its duration does not vary.
func TestSearchElectedCatches(t *testing.T) {
	testutil.SoakOnly(t)
	forget := func(e *machine.Event) {
		if e.Recovered != nil {
			e.Recovered = [][]byte{}
		}
	}
	renumber := func(e *machine.Event) { misread("TOKEN", `"hop":\d+`, fmt.Sprintf(`"hop":%d`, e.Now))(e) }
	for _, c := range []struct {
		core, flaw string
		change     func(*machine.Event)
		nodes      int
		seed       uint64 // shortly before the first one that finds the flaw
	}{
		{"coordinator", "the epoch is not logged", forget, 3, 1},
		{"coordinator", "a new coordinator ignores the holder", misread("HOLDING", `,"fence":\d+`, ""), 3, 280},
		{"coordinator", "a holder is never probed", misread("PROBE", `.*`, ""), 3, 1},
		{"coordinator", "a follower's lease outlasts the leader's", misread("HEARTBEAT", `"lease":\d+`, "${0}0"), 3, 1},
		{"ring", "a token is created while the old one is in use", misread("ACCEPT", `,"busy":true`, ""), 3, 1},
		{"ring", "a duplicate token is accepted", renumber, 3, 1},
		{"ring", "a failed successor is not skipped", misread("TOKEN", `,"skip":\[.*\]`, ""), 5, 1},
		{"leadership", "a new leader trusts a stale ACCEPT", misread("ACCEPT", `("echo":\{"life":\d+,"time":)`, "${1}9"), 3, 1},
	} {
		t.Run(c.flaw, func(t *testing.T) {
			s := stormy(c.core, c.nodes)
			s.New = func(id machine.NodeID) machine.Machine { return mutant{electedCores[c.core](id, s.Nodes), c.change} }
			w := sim.NewWorld(s)
			for seed := c.seed; seed < c.seed+2000; seed++ {
				if f := w.Run(seed); f != nil && (f.Invariant == "progress" || f.Invariant[0] == 'M') {
					t.Logf("seed %d: %s: %s", seed, f.Invariant, f.Reason)
					return
				}
			}
			t.Error("no run found the flaw")
		})
	}
}

// TestExploreElected covers every order of messages, with a crash after any effect or with
// timeouts, which may be premature. Two or three nodes enter once each. Three nodes have too many states
// for crashes during their first election, so those runs are explored from just after it.
func TestExploreElected(t *testing.T) {
	testutil.SoakOnly(t)
	const elected = 4500 * time.Microsecond
	eachCore(t, func(t *testing.T, core string) {
		for _, c := range []struct {
			nodes  int
			from   time.Duration
			bounds sim.Bounds
		}{
			{2, 0, sim.Bounds{Timeouts: 1}},
			{2, 0, sim.Bounds{Crashes: 1}},
			{3, elected, sim.Bounds{Crashes: 1}},
			{3, elected, sim.Bounds{Timeouts: 1}},
			{3, 0, sim.Bounds{}},
		}[:testutil.Size(1, 3, 5)] {
			s, entering := group(core, c.nodes), 2
			if core != "coordinator" { // only the highest node can enter without a timeout
				entering = c.nodes
			}
			entries(s, entering, 1)
			entered := false
			s.Invariants = append(s.Invariants, sim.Invariant{Always: func(w *sim.World) error {
				entered = entered || story(w.History()) != ""
				return nil
			}})
			s.Faults.Ordered = true // as the links of package internal/protocols/node are
			for i := range s.Commands {
				s.Commands[i].After = c.from
			}
			if core == "leadership" && c.from > 0 { // node 3 already leads, and resigns as node 2 campaigns
				s.Commands, s.React = s.Commands[1:2], nil
				visit(s, "3", 0, float64(c.from+1)/float64(longLease))
			}
			explore(t, sim.Exploration{Scenario: s, Bounds: c.bounds, Clocks: true, From: c.from}, fmt.Sprintf("%+v", c))
			if !entered {
				t.Errorf("%+v: no node entered in any run", c)
			}
		}
	})
}

// play replays a script, and returns the numbers of messages by kind and the notices.
func play(t *testing.T, s *sim.Scenario, script string) (sent map[string]int, history []sim.Notice) {
	t.Helper()
	faults, err := s.Parse(script)
	if err != nil {
		t.Fatal(err)
	}
	w, recorder := sim.NewWorld(s), trace.NewRecorder(trace.Header{Nodes: s.Nodes})
	if f := w.Replay(1, faults, recorder); f != nil {
		t.Fatal(f)
	}
	sent = map[string]int{}
	for _, e := range recorder.Events {
		if e.Kind == trace.Send {
			sent[e.Message.Kind]++
		}
	}
	return sent, w.History()
}

// story lists the grants and losses of a run, such as "+1 -1 +2".
func story(history []sim.Notice) string {
	var words []string
	for _, n := range history {
		switch n.What.(type) {
		case mutex.Granted:
			words = append(words, "+"+string(n.Node))
		case mutex.Lost:
			words = append(words, "-"+string(n.Node))
		}
	}
	return strings.Join(words, " ")
}

// visit makes a node want the lock between two times, in lease periods.
func visit(s *sim.Scenario, id machine.NodeID, from, to float64) {
	s.Commands = append(s.Commands,
		sim.Command{After: time.Duration(from * float64(longLease)), Node: id, Do: mutex.Acquire{Lock: counter}},
		sim.Command{After: time.Duration(to * float64(longLease)), Node: id, Do: mutex.Release{Lock: counter}})
}

// TestCoordinatorCost checks the 3 messages of an entry and the 2(N-1) of a poll.
func TestCoordinatorCost(t *testing.T) {
	for n := 2; n <= 7; n++ {
		s := group("coordinator", n)
		s.End = 3 * longLease
		for i, id := range s.Nodes[:n-1] {
			visit(s, id, 1+float64(i)/5, 1.1+float64(i)/5)
		}
		sent, _ := play(t, s, "")
		for _, kind := range []string{"REQUEST", "REPLY", "RELEASE", "POLL", "IDLE"} {
			if sent[kind] != n-1 || sent["PROBE"] != 0 {
				t.Errorf("%d nodes: sent %v, want %d of %s", n, sent, n-1, kind)
			}
		}
	}
}

// TestFailover: a holder keeps its lock when the leader fails or returns, and the waiters keep
// their order. A holder that is cut off loses it first.
func TestFailover(t *testing.T) {
	for _, c := range []struct{ core, script, want string }{
		{"coordinator", "crash 5 at 100ms", "+1 +3 +2"},
		{"coordinator", "crash 5 at 100ms for 100ms", "+1 +3 +2"},
		{"coordinator", "cut 1<->* at 100ms", "+1 -1 +3 +2"},
		{"ring", "crash 5 at 100ms", "+1 +2 +3"},
		{"ring", "crash 5 at 100ms for 100ms", "+1 +2 +3"},
		{"ring", "cut 1<->* at 100ms", "+1 -1 +2 +3"},
	} {
		s := group(c.core, 5)
		visit(s, "1", 0.5, 7)
		visit(s, "3", 1, 11)
		visit(s, "2", 1.5, 11)
		s.React = func(_ *sim.World, n sim.Notice) []sim.Command {
			if _, ok := n.What.(mutex.Granted); ok && n.Node != "1" {
				return []sim.Command{{Do: mutex.Release{Lock: counter}}}
			}
			return nil
		}
		if _, history := play(t, s, c.script); story(history) != c.want {
			t.Errorf("%s, %s: %s, want %s", c.core, c.script, story(history), c.want)
		}
	}
}

func TestLeadership(t *testing.T) {
	granted := func(history []sim.Notice) time.Duration { return history[len(history)-1].Time }
	for name, c := range map[string]struct {
		release  float64 // of node 2, in lease periods
		from, to time.Duration
	}{
		"the successor waits for the release": {3.5, 175 * time.Millisecond, 190 * time.Millisecond},
		"however long that takes":             {8, 400 * time.Millisecond, 415 * time.Millisecond},
	} {
		s := group("leadership", 3)
		visit(s, "2", 0, c.release)
		visit(s, "3", 3, 20)
		_, history := play(t, s, "")
		if at := granted(history); story(history) != "+2 -2 +3" || at < c.from || at > c.to {
			t.Errorf("%s: %s, at %v", name, story(history), at)
		}
	}
	// A successor of a leader that resigns does not wait for missed heartbeats.
	s := group("leadership", 3)
	visit(s, "2", 0, 20)
	visit(s, "3", 0, 2)
	if _, history := play(t, s, ""); story(history) != "+3 +2" || granted(history) > 110*time.Millisecond {
		t.Errorf("%s, at %v", story(history), granted(history))
	}
	// An isolated node claims an epoch. When it returns, the leader outbids it without a gap.
	s = group("leadership", 3)
	visit(s, "2", 0, 20)
	visit(s, "3", 0, 20)
	if sent, history := play(t, s, "cut 2<->* at 50ms for 100ms"); story(history) != "+3" || sent["REJECT"] == 0 {
		t.Errorf("%s, %v", story(history), sent)
	}
}

// TestFirstLease: with a long lease, no node waits for a periodic heartbeat before it can enter,
// even after a restart.
func TestFirstLease(t *testing.T) {
	for name, core := range map[string]func(machine.NodeID) machine.Machine{
		"coordinator": func(id machine.NodeID) machine.Machine { return mutex.NewCoordinator(id, names(5), time.Hour) },
		"ring": func(id machine.NodeID) machine.Machine {
			return mutex.NewRing(id, names(5), time.Hour, time.Millisecond)
		},
	} {
		s := entries(group(name, 5), 5, 1)
		s.New, s.Invariants = core, append(s.Invariants, allDone(5))
		play(t, s, "")
		if name == "coordinator" { // a restart costs the ring its token
			s.Commands[0].After = 100 * time.Millisecond
			play(t, s, "crash 1 at 50ms for 10ms")
		}
	}
}

func TestElectedRefusals(t *testing.T) {
	eachCore(t, func(t *testing.T, core string) {
		m := electedCores[core]("1", names(3))
		m.Step(machine.Event{Recovered: [][]byte{}})
		refusal := func(lock string) error {
			for _, n := range m.Step(machine.Event{Cmd: mutex.Acquire{Lock: lock}}).Notify {
				return n.(mutex.Lost).Why
			}
			return nil
		}
		for i := range 32 {
			if err := refusal(fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
		}
		for lock, want := range map[string]error{"": mutex.ErrName, "0": mutex.ErrBusy, "33": mutex.ErrMany} {
			if err := refusal(lock); err != want {
				t.Errorf("%q: %v, want %v", lock, err, want)
			}
		}
		m = electedCores[core]("1", names(3))
		m.Step(machine.Event{Recovered: mutex.NewMember("1", names(3), lease).Compact()})
		if err := refusal("a"); err != mutex.ErrForeign {
			t.Errorf("with the log of another algorithm: %v", err)
		}
	})
}

// FuzzElected gives a follower and a leader arbitrary messages, which must not make them panic.
func FuzzElected(f *testing.F) {
	f.Add("2", "TOKEN", []byte(`{"epoch":1,"hop":1,"skip":[-1,0,1,2,9]}`))
	f.Add("9", "REQUEST", []byte(`{"epoch":1,"lock":"l","ticket":{"life":1,"time":1}}`))
	f.Add("2", "REPLY", []byte(`{"epoch":1,"lock":"l"}`))
	f.Add("2", "HOLDING", []byte(`{"epoch":1,"locks":[{},{}]}`))
	f.Add("2", "HEARTBEAT", []byte(`{"epoch":18446744073709551615}`))
	f.Fuzz(func(t *testing.T, from, kind string, body []byte) {
		for _, core := range electedCores {
			for _, id := range []machine.NodeID{"1", "3"} {
				m := core(id, names(3))
				m.Step(machine.Event{Recovered: [][]byte{}})
				m.Step(machine.Event{Cmd: mutex.Acquire{Lock: "l"}})
				m.Step(machine.Event{Msg: &machine.Msg{From: "2", Kind: "ACCEPT", Body: []byte(`{"epoch":1,"sent":{"life":1}}`)}})
				for range 3 {
					for _, msg := range m.Step(machine.Event{Msg: &machine.Msg{From: machine.NodeID(from), Kind: kind, Body: body}}).Send {
						if msg.To == id || !slices.Contains(names(3), msg.To) {
							t.Fatalf("node %s sends %s to %q", id, msg.Kind, msg.To)
						}
					}
				}
			}
		}
	})
}
