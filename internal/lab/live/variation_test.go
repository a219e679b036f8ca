package live

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/lab/course"
	"weensydb/internal/testutil"
)

func TestVariationSteps(t *testing.T) {
	l := course.FindLesson("missing-decision")
	p, err := Program(nil).perform(t.Context(), l)
	testutil.Must(t, err)
	v, err := p.vary(t.Context(), l, url.Values{"do": {"crash"}, "target": {"c"}, "row": {"12"}})
	testutil.Must(t, err)
	var got []string
	for _, step := range v.Steps[1:] {
		got = append(got, step.Caption)
	}
	want := []string{
		l.Steps[0].Caption, l.Steps[1].Caption,
		"The coordinator crashes. The lesson's later faults are left out.",
		"VOTE-COMMIT to the coordinator is lost.",
		"19 ms pass. Worker 1 and worker 2 time out and send INQUIRE. INQUIRE to the coordinator is lost.",
		"Worker 1 and worker 2 receive INQUIRE and send READY. INQUIRE to the coordinator is lost.",
		"Worker 1 receives READY and reports “blocked, holding account 1”. " +
			"Worker 2 receives READY and reports “blocked, holding account 2”.", // the retries that follow have no steps
	}
	if !slices.Equal(got, want) || v.Opens != 3 {
		t.Errorf("it opens at step %d of:\n%s", v.Opens, strings.Join(got, "\n"))
	}
}

// TestLossKeepsTheCrash loses a vote that was sent before the coordinator crashed, and is still in flight.
func TestLossKeepsTheCrash(t *testing.T) {
	l := course.FindLesson("commit")
	p, err := Program(nil).perform(t.Context(), l)
	testutil.Must(t, err)
	vote := latestMessage(p.Events, "1->c VOTE-COMMIT")
	query := url.Values{"faults": {"crash c after row 12"}, "do": {"lose"}, "target": {vote}, "row": {"13"}}
	v, err := p.vary(t.Context(), l, query)
	testutil.Must(t, err)
	want := "VOTE-COMMIT from worker 1 to the coordinator is lost. " +
		"Worker 2 receives VOTE-REQ, logs READY and sends VOTE-COMMIT. The coordinator crashes."
	if got := v.Steps[v.Opens].Caption; got != want {
		t.Errorf("the caption is %q, want %q", got, want)
	}
}

// TestRecordedClicks checks that each click of the export leads to a step that shows its effect.
func TestRecordedClicks(t *testing.T) {
	effects := map[string]string{"crash": " crashes", "restart": " restarts", "lose": " lost"}
	for _, l := range course.Lessons() {
		if !slices.ContainsFunc(l.Steps, func(s course.Step) bool { return s.Try != nil }) {
			continue
		}
		p, err := Program(nil).perform(t.Context(), l)
		testutil.Must(t, err)
		variations, err := p.record(t.Context(), l)
		testutil.Must(t, err)
		clicks := p.Clicks
		if len(clicks) == 0 {
			t.Errorf("%s has no recorded click", l.ID)
		}
		for _, v := range variations {
			clicks = append(clicks, v.Clicks...)
		}
		for _, c := range clicks {
			if caption := variations[c.Faults].Steps[c.Opens].Caption; !strings.Contains(caption, effects[c.Do]) {
				t.Errorf("%s: %+v leads to %q", l.ID, c, caption)
			}
		}
	}
}
