package commit_test

import (
	"fmt"
	"testing"
	"time"

	"weensydb/internal/protocols/commit"
	"weensydb/sim"
)

// A lesson is a run that shows something. The coordinator is c, the workers are 1, 2 and 3.
type lesson struct {
	title   string
	faults  string // a Script
	outcome string // of all workers
	blocked bool   // some worker was
	broken  string // the invariant that does not hold, if any
}

var lessons = []lesson{
	{"nothing fails", "", commit.Commit, false, ""},
	{"PREPARE is lost", "lose c->1 PREPARE 1", commit.Abort, false, ""},
	{"a vote is lost", "lose 1->c YES 1", commit.Abort, false, ""},
	{"COMMIT is lost", "lose c->1 COMMIT 1", commit.Commit, false, ""},
	{"an acknowledgement is lost", "lose 1->c ACK 1", commit.Commit, false, ""},
	{"a worker crashes before it votes", "crash 1 after event 2 for 30ms", commit.Abort, false, ""},
	{"a worker votes and crashes", "crash 1 after send 1 for 30ms", commit.Commit, false, ""},
	{"all are ready, and the coordinator dies before it decides", "crash c after event 5 for 200ms", commit.Abort, true, ""},
	{"all are ready, and the coordinator dies before it tells its decision", "crash c after persist 1 for 200ms", commit.Commit, true, ""},
	{"one was told, and the others learn it from that one", "crash c after send 4 for 200ms", commit.Commit, false, ""},
	{"a worker that has not voted is asked, and aborts", "lose c->2 PREPARE 1; drift 2 by -50%; crash c after event 3 for 200ms", commit.Abort, false, ""},
	{"the coordinator's disk lies", "lie c at 0s for 10ms; crash c after send 4 for 1ms", "", false, "C1 all or nothing"},
}

func TestLessons(t *testing.T) {
	for _, l := range lessons {
		t.Run(l.title, func(t *testing.T) {
			s := transaction(l.title, 3)
			script, err := s.Parse(l.faults)
			if err != nil {
				t.Fatal(err)
			}
			if l.broken != "" {
				s.Invariants = s.Invariants[:1] // what comes of it, not what has led to it
			}
			w := sim.NewWorld(s)
			broken := ""
			if f := w.Replay(1, script, nil); f != nil {
				broken = f.Invariant
			}
			if broken != l.broken {
				t.Fatalf("the invariant that does not hold is %q, want %q", broken, l.broken)
			}
			if l.broken == "" {
				l.compare(t, w)
			}
		})
	}
}

// compare looks at what the workers' programs were told.
func (l lesson) compare(t *testing.T, w *sim.World) {
	blocked, longest := false, time.Duration(0)
	for _, n := range w.History() {
		switch what := n.What.(type) {
		case commit.Blocked:
			blocked = true
			if want := "account " + string(n.Node); len(what.Locks) != 1 || what.Locks[0] != want {
				t.Errorf("%s is blocked and holds %q, want %q", n.Node, what.Locks, want)
			}
		case commit.Decided:
			longest = max(longest, what.Blocked)
			if what.State != l.outcome {
				t.Errorf("%s has reached %s, want %s", n.Node, what.State, l.outcome)
			}
		}
	}
	if blocked != l.blocked || (longest > 100*time.Millisecond) != l.blocked {
		t.Errorf("blocked: %v, for %v at most; want %v", blocked, longest, l.blocked)
	}
	t.Logf("%d messages, %d syncs; blocked for %v at most", w.Tally().Messages, w.Tally().Syncs, longest)
}

// TestCost counts messages and forced writes.
func TestCost(t *testing.T) {
	for n := 1; n <= 10; n++ {
		s := transaction(fmt.Sprintf("%d workers", n), n)
		w := sim.NewWorld(s)
		if f := w.Replay(1, nil, nil); f != nil {
			t.Fatal(f)
		}
		if got := w.Tally(); got.Messages != 4*n || got.Syncs != 2*n+1 {
			t.Errorf("%s: %d messages and %d syncs, want %d and %d", s.Title, got.Messages, got.Syncs, 4*n, 2*n+1)
		}
		if logged := len(w.Log(coordinator)); logged != 1 {
			t.Errorf("%s: the coordinator has logged %d records", s.Title, logged)
		}
	}
}

// TestCostOfTermination has one worker that asks all others, which are slow, when the coordinator
// has died before it could decide.
func TestCostOfTermination(t *testing.T) {
	for n := 2; n <= 10; n++ {
		s := transaction(fmt.Sprintf("%d workers", n), n)
		s.End, s.Invariants = 30*time.Millisecond, s.Invariants[:4]
		faults := fmt.Sprintf("crash c after event %d", n+2)
		for _, slow := range workers(n)[1:] {
			faults += fmt.Sprintf("; drift %s by -50%%", slow)
		}
		script, err := s.Parse(faults)
		if err != nil {
			t.Fatal(err)
		}
		w := sim.NewWorld(s)
		if f := w.Replay(1, script, nil); f != nil {
			t.Fatal(f)
		}
		votes, question := 2*n, 1 // to the coordinator
		if got := w.Tally().Messages - votes - question; got != 2*(n-1) {
			t.Errorf("%s: %d messages among them, want %d", s.Title, got, 2*(n-1))
		}
	}
}

// TestLies searches for the harm that a disk does which forgets what it has synced.
func TestLies(t *testing.T) {
	s := transaction("a disk that lies", 2)
	s.Faults = sim.Model{Lies: 2, Crashes: 2}
	s.Expect = s.Invariants[0].Name
	s.Invariants = s.Invariants[:1]
	r := sim.Search{Scenario: s, First: *seed, Runs: 100000}.Run(t.Context())
	if err := r.Err(s); err != nil {
		t.Error(err)
	}
	t.Logf("%d runs: %v", r.Runs, r.First)
}
