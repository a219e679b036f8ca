package live

import (
	"net/url"
	"testing"

	"weensydb/internal/lab"
	"weensydb/internal/lab/course"
	"weensydb/internal/testutil"
)

// TestVerdicts checks that each kind of finding reaches the page, and keeps its released text.
// TestLectureHall in package trace checks the sentence of every lesson.
func TestVerdicts(t *testing.T) {
	for _, c := range []struct{ lesson, kind, reason string }{
		{"counter", "total", `counter: 1, expected 2 (1 lost)`},
		{"file-check", "total", `writes to passwd: 1, expected 0`},
		{"philosophers", "deadlock", `deadlock on the cycle fork 1 -> fork 2 -> fork 3 -> fork 1`},
		{"sleeping", "", `thread 1 sleeps on "not empty" forever`},
		{"spin-lock", "excess", `bypasses of a waiting thread: 2, allowed 0 to 1`},
		{"circuits", "undelivered", `12 of 36 are missing, such as "192.168.1.4 burst 1.1" for server`},
		{"missing-decision", "undecided", `node 1 is still in READY, blocked for 40ms so far, and holds [account 1]`},
		{"physical-clocks", "inversion", `"send ORDER" at 99ms happened before "receive ORDER" at 95ms`},
		{"token-ring", "conflict", `nodes [1 3] are in their critical sections`},
		{"bully", "conflict", `nodes [2 3] act as the leader`},
	} {
		r, err := load(t.Context(), url.Values{"scenario": {course.FindLesson(c.lesson).Scenario}})
		testutil.Must(t, err)
		if v := r.lessonVerdict(course.FindLesson(c.lesson)); v == nil || v.Kind != c.kind || v.Reason != c.reason {
			t.Errorf("got %+v, want %+v", v, c)
		}
	}
}

// TestConclusions crashes a node at a step of a lesson. Each expectation is a course.Pattern for the whole text.
func TestConclusions(t *testing.T) {
	testutil.SoakOnly(t) // see TestVerdicts
	const holds = "All invariants hold."
	for _, c := range []struct {
		lesson     string
		step       int
		node, want string
	}{
		{"pbft", 1, "1", "The run ends blocked: client Ann has results for 0 of 1 requests. There are too many faults: " +
			"replica 1 has crashed and replica 4 is a traitor, but the protocol needs 3 of 4 nodes to be running and honest."},
		{"pbft", 1, "4", holds}, // the traitor counts once
		{"pbft", 1, "ann", holds + " Client Ann crashed before finishing."},
		{"consensus", 1, "ann", holds + " No value is chosen."},
		{"consensus", 3, "ann", holds + " The chosen value is tea."}, // although nobody knows it
		{"commit", 5, "c", holds + " The transaction is committed. ..."},
		{"new-coordinator", 1, "3", "The run ends blocked: node 2 will wait forever. There are too many faults: " +
			"node 3 has crashed and node 4 has crashed, but the protocol needs a majority, 3 of 4."},
		{"silent-holder", 1, "4", holds + " The lesson's later faults are left out."},
		{"raft-election", 8, "1", holds + " The last leader is node 2. Node 3 has restarted."},
		{"commit", 3, "2", "...: the coordinator has committed, but still waits for an ACK from worker 2. ... node restarts."},
		{"central-lock", 5, "c", holds + " That is not guaranteed in general: the coordinator has crashed, but ..."},
		{"commit", 1, "2", holds + " The transaction is not committed. Progress is not guaranteed in general: ..."},
		{"bully", 3, "1", "... There are too many faults: the network is partitioned, ..."},
		{"mailbox", 1, "ann", "...: Ben asked to double 12, got 22. The lesson's own run fails too, without a crash."},
		{"lock-server", 1, "c", holds + " That ... This scenario checks only safety: ..."},
		{"tcp", 3, "client", "The run ends blocked: the receiver got 8 of 43 bytes. ..."},
		{"ports", 1, "database", "The run ends blocked: the message “get greeting” never arrives. ..."},
		{"congestion", 1, "a", "..., sender a sent 0 and sender b sent 100. ..."},
		{"two-proposers", 6, "ann", holds + " The chosen value is coffee."}, // Ben has time to finish
		{"random-backoff", 3, "a", "...: 3 of 6 datagrams ..."},             // the cable becomes quiet
		{"ethernet", 5, "a", "...: 4 of 6 datagrams ..."},                   // host b sends its other frames
		{"binding", 1, "names", "The run ends blocked: 0 of 2 calls have returned. ..."},
		{"token-ring", 1, "2", "The run ends blocked: node 3 will wait forever. ..."},
	} {
		trial := newTrial(t, c.lesson)
		got := conclusion(trial.click(trial.own, "crash", c.node, trial.own.Steps[c.step].Row))
		if course.Pattern(c.want).FindString(got) != got {
			t.Errorf("%s, crash of %s at step %d:\ngot  %s\nwant %s", c.lesson, c.node, c.step, got, c.want)
		}
	}
}

// TestRaftWithoutMajority crashes two nodes, and restarts one of them at the very end.
func TestRaftWithoutMajority(t *testing.T) {
	testutil.SoakOnly(t) // see TestVerdicts
	for _, id := range []string{"raft-election", "slow-leader"} {
		trial := newTrial(t, id)
		v := trial.click(trial.own, "crash", "1", trial.own.Steps[4].Row)
		v = trial.click(v, "crash", "2", v.Steps[v.Opens].Row)
		want := course.Pattern("serving leader; node 3 is ... the protocol needs a majority, 2 of 3.")
		if !want.MatchString(conclusion(v)) || len(v.Verdict.Nodes) != 1 {
			t.Errorf("%s: %s %+v", id, conclusion(v), v.Verdict)
		}
		if v = trial.click(v, "restart", "1", len(v.Events)); v.Verdict != nil {
			t.Errorf("%s: %s", id, conclusion(v))
		}
	}
}

// TestLateCrashes takes the majority away just before the scenario's Done ends the run.
func TestLateCrashes(t *testing.T) {
	faults := "crash 3 at 100ms for 110ms; crash 1 after row 265; crash 3 after row 489"
	r, err := load(t.Context(), url.Values{"scenario": {"raft/election"}, "faults": {faults}})
	testutil.Must(t, err)
	if r.Verdict.Outcome != lab.Blocked {
		t.Error(r.Verdict)
	}
}
