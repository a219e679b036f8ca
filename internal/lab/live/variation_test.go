package live

import (
	"net/url"
	"regexp"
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
		if !testutil.Full() {
			break // A plain run has one lesson.
		}
	}
}

// TestCaptionsDoNotForetell checks the captions that a variation keeps, although its future differs.
func TestCaptionsDoNotForetell(t *testing.T) {
	future := regexp.MustCompile(`\bwill\b|crash\w* (for good|permanently)|forever`)
	for _, l := range course.Lessons() {
		for _, step := range l.Steps {
			if hasVariations(l) && future.MatchString(step.Caption) {
				t.Errorf("%s: %q", l.ID, step.Caption)
			}
		}
	}
}

// TestSecondClicks checks the words after two clicks. Each expectation is a course.Pattern for the captions from
// the second click on, and the conclusion.
func TestSecondClicks(t *testing.T) {
	for _, c := range []struct{ lesson, faults, do, target, want string }{
		{"two-proposers", "crash 1 after row 22", "lose", "ben->3 PREPARE", "retries at once...Ben times out...value is tea."},
		{"consensus", "crash ann after row 22", "lose", "1->ann PROMISE", "is lost. ... This undoes the later crash of Ann."},
		{"consensus", "lose ann->2 ACCEPT 1", "lose", "ann->1 PREPARE", "This undoes the later loss of ACCEPT from Ann to acceptor 2."},
		{"commit", "crash c after row 15", "restart", "c", "961 ms pass. The coordinator restarts... after blocking for 962ms"},
		{"pbft", "crash 4 after row 30", "restart", "4", "Replica 4 restarts"},
	} {
		trial := newTrial(t, c.lesson)
		first, err := trial.own.vary(t.Context(), trial.lesson, url.Values{"faults": {c.faults}})
		testutil.Must(t, err)
		target := c.target
		if c.do == "lose" {
			target = latestMessage(first.Events[:30], target)
		}
		v := trial.click(first, c.do, target, first.verdictRow())
		var got string
		for _, step := range v.Steps[v.Opens:] {
			got += step.Caption + " "
		}
		if got += conclusion(v); !course.Pattern(c.want).MatchString(got) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
