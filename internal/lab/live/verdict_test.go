package live

import (
	"net/url"
	"testing"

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
		if v := r.lessonVerdict(course.Picture{}); v == nil || v.Kind != c.kind || v.Reason != c.reason {
			t.Errorf("got %+v, want %+v", v, c)
		}
	}
}
