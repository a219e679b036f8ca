package live

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/lab/course"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/trace"
)

// A trial is a lesson on which a test clicks.
type trial struct {
	*testing.T
	lesson *course.Lesson
	own    *performance
	drawn  []string // the nodes of its picture
}

func newTrial(t *testing.T, id string) trial {
	l := course.FindLesson(id)
	p, err := Program(nil).perform(t.Context(), l)
	testutil.Must(t, err)
	return trial{t, l, p, strings.Fields(strings.Join(l.Picture.Layout, " "))}
}

// lessonsToVary returns the lessons that have variations. A plain run takes a quarter of them.
func lessonsToVary() (lessons []*course.Lesson) {
	for i, l := range course.Lessons() {
		if hasVariations(l) && (testutil.Full() || i%4 == 2) {
			lessons = append(lessons, l)
		}
	}
	return lessons
}

func (t trial) click(from *performance, do, target string, row int) *performance {
	t.Helper()
	query := url.Values{"faults": {from.Summary.script()}, "do": {do}, "target": {target}, "row": {fmt.Sprint(row)}}
	v, err := t.own.vary(t.Context(), t.lesson, query)
	if err != nil {
		t.Fatalf("%v: %v", query, err)
	}
	return v
}

func (t trial) isDrawn(node machine.NodeID) bool {
	return slices.Contains(t.drawn, string(node))
}

// canCrash reports whether the page offers to crash a node at a row of the lesson's own run.
func (t trial) canCrash(node machine.NodeID, row int) bool {
	isUp := false
	for _, e := range t.own.Events[:row] {
		if e.Node == node && (e.Kind == trace.Start || e.Kind == trace.Crash) {
			isUp = e.Kind == trace.Start
		}
	}
	hasEnded := t.own.isUnsafe() && row >= len(t.own.Events)-1
	return isUp && !hasEnded && t.isDrawn(node)
}

// variations crashes each node at the first, middle and last step, and restarts it if the run is blocked. It also
// loses the latest message of those steps. With TEST_LONG=1, it does so at every step.
func (t trial) variations() (all []*performance) {
	last := len(t.own.Steps) - 1
	isEveryStep := testutil.Size(0, 0, 1) == 1
	for i, step := range t.own.Steps {
		if !isEveryStep && !slices.Contains([]int{1, (last + 1) / 2, last}, i) {
			continue
		}
		for _, node := range t.own.Header.Nodes {
			if !t.canCrash(node, step.Row) {
				continue
			}
			v := t.click(t.own, "crash", string(node), step.Row)
			all = append(all, v)
			if v.Verdict != nil && !v.isUnsafe() {
				all = append(all, t.click(v, "restart", string(node), v.verdictRow()))
			}
		}
		for _, e := range slices.Backward(t.own.Events[:step.Row]) {
			if e.Kind == trace.Send && !e.Idle {
				all = append(all, t.click(t.own, "lose", fmt.Sprint(e.Message.ID), step.Row))
				break
			}
		}
	}
	return all
}

// checkNames fails if a verdict or its remark names a node that is not drawn, or not as the picture does.
func (t trial) checkNames(v *performance) {
	text := v.Remark
	if v.Verdict != nil {
		_, why, _ := strings.Cut(strings.Replace(v.Verdict.Text, v.Verdict.Invariant, "", 1), ":")
		text = why + " " + text
		for _, node := range v.Verdict.Nodes {
			if !t.isDrawn(node) {
				t.Errorf("%q: node %s of %q is not in the picture", v.Summary.script(), node, v.Verdict.Text)
			}
		}
	}
	rest := strings.ReplaceAll(text, "replies have arrived", "")  // not the node "replies"
	rest = regexp.MustCompile(`“.*?”`).ReplaceAllString(rest, "") // the data of a message
	for _, node := range v.Header.Nodes {
		if t.isDrawn(node) {
			name := t.lesson.Picture.Name(node)
			rest = strings.NewReplacer(name, "", capitalized(name), "").Replace(rest)
		}
	}
	for _, node := range v.Header.Nodes {
		mention := regexp.QuoteMeta(string(node))
		if len(node) == 1 && !strings.Contains("bcd", mention) { // it is also a number or an article
			mention = `(nodes?|replica|worker|lieutenant|acceptor|process) \[?` + mention
		}
		if regexp.MustCompile(`\b` + mention + `\b`).MatchString(rest) {
			t.Errorf("%q: the picture has no such name for node %s: %q", v.Summary.script(), node, text)
		}
	}
}

// TestVariations checks the verdicts of all lessons. With -v, it prints them for reading.
func TestVariations(t *testing.T) {
	for _, l := range lessonsToVary() {
		t.Run(l.ID, func(test *testing.T) {
			test.Parallel()
			t := newTrial(test, l.ID)
			if !slices.Contains([]string{"", "any", "minority", "third"}, l.Tolerates.Failures) {
				t.Errorf("unknown tolerance %q", l.Tolerates.Failures)
			}
			t.checkNames(t.own)
			scripts := map[string]string{}
			for _, v := range t.variations() {
				t.checkNames(v)
				scripts[conclusion(v)] = *v.Faults
				if v.Verdict == nil {
					continue
				}
				isTaught := t.own.Verdict != nil && t.own.Verdict.Invariant == v.Verdict.Invariant
				if !isTaught && !strings.Contains(v.Remark, "too many faults") {
					t.Errorf("%q is within the lesson's tolerance: %s", *v.Faults, conclusion(v))
				}
			}
			if len(scripts) == 0 {
				t.Error("the lesson has no variations")
			}
			for _, text := range slices.Sorted(maps.Keys(scripts)) {
				t.Logf("%q: %s", scripts[text], text)
			}
		})
	}
}

// conclusion returns the words of a variation's last slide.
func conclusion(v *performance) string {
	text := "All invariants hold."
	if v.Verdict != nil {
		text = v.Verdict.Text
	}
	return strings.TrimSpace(text + " " + v.Remark)
}
