package threads

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/sim"
	"weensydb/trace"
)

func eachExample(t *testing.T, f func(*testing.T, Example)) {
	for _, name := range slices.Sorted(maps.Keys(Examples)) {
		t.Run(name, func(t *testing.T) { f(t, Examples[name]) })
	}
}

// explore tries every interleaving, and expects this invariant to be violated, or none.
func explore(t *testing.T, p *Program, violates string) {
	t.Helper()
	r := sim.Exploration{Scenario: p.World()}.Run(t.Context())
	t.Logf("%d states", r.States)
	if !r.Complete {
		t.Errorf("the search is incomplete after %d states", r.States)
	}
	if got := invariant(r.Failure); got != violates {
		t.Errorf("violated %q, want %q: %v", got, violates, r.Failure)
	}
}

func invariant(f *sim.Failure) string {
	if f == nil {
		return ""
	}
	return f.Invariant
}

// play simulates the small size of an example with a fault script.
func play(t *testing.T, name, script string) (trace.Trace, *sim.Failure) {
	t.Helper()
	world := Examples[name].New(Examples[name].Small).World()
	faults, err := world.Parse(script)
	if err != nil {
		t.Fatal(err)
	}
	return world.Trace(1, faults)
}

func TestExplore(t *testing.T) {
	testutil.SoakOnly(t)
	eachExample(t, func(t *testing.T, e Example) {
		if t.Name() == "TestExplore/sync/semaphore" { // the most states
			testutil.SoakOnly(t)
		}
		if t.Name() == "TestExplore/mailbox/client-server" && testutil.Quick() {
			e.Small = Size{2, 2}
		}
		explore(t, e.New(e.Small), e.Violates)
	})
}

// TestExploreLarger covers what the small sizes do not reach: a ring that wraps around, a CAS
// that succeeds on a retry, a path that is switched back, two senders,
// more threads at a fair lock, and bakery numbers that grow.
func TestExploreLarger(t *testing.T) {
	testutil.Sequential(t)
	sizes := map[string]Size{"sync/bounded-buffer": {2, 3}, "sync/cas": {2, 2}, "sync/tocttou-fixed": {2, 2}, "mailbox/producer-consumer": {3, 1}}
	if testutil.Full() {
		maps.Copy(sizes, map[string]Size{"sync/ticket-lock": {3, 1}, "sync/bakery": {2, 2}, "philosophers/ordered-forks": {4, 1}})
	}
	for name, size := range sizes {
		t.Run(name, func(t *testing.T) { explore(t, Examples[name].New(size), "") })
	}
}

// TestLockCosts counts the operations of an uncontended acquisition and release.
func TestLockCosts(t *testing.T) {
	for n := 1; n <= 5; n++ {
		for want, newLock := range map[int]func(*Program, int) spinLock{2: newTestAndSet, 3: newTicketLock, 3*n + 1: newBakery} {
			p := contend(func(p *Program, _ int) spinLock { return newLock(p, n) })(Size{1, 1})
			want += 4 // the operations of the section
			w := sim.NewWorld(p.World())
			if f := w.Replay(1, nil, nil); f != nil || w.Tally().Messages != 2*want {
				t.Errorf("%T for %d threads: %d messages, want %d requests and their replies: %v", newLock(new(Program), n), n, w.Tally().Messages, want, f)
			}
		}
	}
}

func TestFaults(t *testing.T) {
	for script, want := range map[string]string{
		"crash 2 at 3ms":                "thread 2 has crashed",
		"crash 2 at 3ms for 1ms":        "thread 2 has crashed",
		"crash memory at 3ms":           "the memory has crashed",
		"lose 1->memory UNLOCK 1":       "thread 1 is still in UNLOCK fork 1",
		"lose memory->2 OK 1":           "thread 2 is still in LOCK fork 2",
		"pause 3 at 1ms for 1h":         "thread 3 is still in LOCK fork 1",
		"repeat 1->memory ADD 1 by 9ms": "",
		"repeat memory->3 OK 1 by 9ms":  "",
	} {
		_, f := play(t, "philosophers/ordered-forks", script)
		if (f == nil) != (want == "") || f != nil && (f.Invariant != Progress || !strings.Contains(f.Reason, want)) {
			t.Errorf("%s: %v, want %q", script, f, want)
		}
	}
}

// TestRandomFaults: duplicates and pauses do no harm, and no fault causes a panic.
func TestRandomFaults(t *testing.T) {
	eachExample(t, func(t *testing.T, e Example) {
		harmless, harmful := e.New(e.Small).World(), e.New(e.Small).World()
		harmless.Faults = sim.Model{Ordered: true, Delay: 10 * time.Millisecond, Repeat: 0.5, Pauses: 2, Clogs: 1}
		harmful.Faults = sim.Model{Ordered: true, Delay: 10 * time.Millisecond, Repeat: 0.5, Loss: 0.02, Crashes: 3, Deaths: 1, Cuts: 1}
		for seed := range uint64(100) {
			if f := sim.NewWorld(harmless).Run(seed); f != nil && f.Invariant != e.Violates {
				t.Fatal(f)
			}
			if f := sim.NewWorld(harmful).Run(seed); f != nil && f.Stack != "" {
				t.Fatal(f)
			}
		}
	})
}

func TestSchedule(t *testing.T) {
	const want = `  thread 1          thread 2
  LOAD seats -> 1
                    LOAD seats -> 1
  CAS seats, 1, 0
                    CAS seats, 1, 0 -> failed
`
	run, _ := play(t, "sync/cas", "repeat 1->memory LOAD 1 by 100us")
	if got := Schedule(run); !strings.HasPrefix(strings.Join(strings.Fields(got), " "), strings.Join(strings.Fields(want), " ")) {
		t.Errorf("got\n%swant it to begin with\n%s", got, want)
	}
	run, _ = play(t, "sync/unfair-lock", "")
	if got := Schedule(run); !strings.Contains(got, "SPIN locked, 1 (blocks)\n") || !strings.Contains(got, "\n  STORE locked, 0\n                        (resumes) -> 0\n") {
		t.Errorf("thread 2 does not block and resume:\n%s", got)
	}
}

func TestSummary(t *testing.T) {
	for _, c := range []struct{ name, script, want string }{
		{"sync/lost-update", "", ""},
		{"pass-the-ball/try-lock", "", "retries: 3\n"},
		{"pass-the-ball/try-lock", "pause 2 at 0s for 50ms", ""},
		{"pass-the-ball/re-check", "", "retries: 2\nlock-order graph: no cycle\n  [player 1] --> [player 2]  threads 1, 2, 3\n"},
		{"pass-the-ball/deadlock", "", `lock-order graph: a cycle, which is a deadlock
  +-> [player 1]
  |      |  thread 2 holds player 1 and waits for player 2
  |      v
  |   [player 2]
  |      |  thread 1 holds player 2 and waits for player 1
  +------+
`},
		{"philosophers/naive", "pause 3 at 0s for 50ms", `lock-order graph: a cycle, so deadlock is possible
  +-> [fork 1]
  |      |  thread 1 locked fork 1, then fork 2
  |      v
  |   [fork 2]
  |      |  thread 2 locked fork 2, then fork 3
  |      v
  |   [fork 3]
  |      |  thread 3 locked fork 3, then fork 1
  +------+
`},
	} {
		if run, _ := play(t, c.name, c.script); Summary(run) != c.want {
			t.Errorf("%s with %q:\n%swant\n%s", c.name, c.script, Summary(run), c.want)
		}
	}
}

// TestCycle: an edge that leads into a cycle is not a part of it.
func TestCycle(t *testing.T) {
	g := Graph{{"a", "b", "1", true}, {"b", "c", "2", true}, {"c", "b", "3", true}}
	if got := g.cycle(); !slices.Equal(got, []string{"b", "c"}) || !strings.HasSuffix(g.String(), "  [a] --> [b]  thread 1\n") {
		t.Errorf("cycle %v in\n%v", got, g)
	}
}
