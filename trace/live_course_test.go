//go:build browser

package trace_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weensydb/internal/lab/course"
)

func testCourse(t *testing.T, b browser) {
	p := b.visitLab(t, "")
	for _, step := range []func(*tab){completeChapter, keepProgress, searchGlossary, predictByKeyboard, courseOnPhone, leaveCourse} {
		step(p)
	}
	if complaints := p.Complaints(); len(complaints) > 0 {
		t.Errorf("the browser complains: %q", complaints)
	}
}

// view waits for a view of the course, with a text in it. The page has then finished its requests.
func (p *tab) view(name, text string) {
	p.T.Helper()
	p.Wait(fmt.Sprintf(`document.body.dataset.view === %q && document.body.innerText.includes(%q)`, name, text))
}

// completeChapter answers the lessons on deadlock, all but the first correctly.
func completeChapter(p *tab) {
	p.view("contents", "Start the course")
	p.Screenshot("course-1-contents")
	lessons := course.Chapters()[1].Lessons
	p.Click("#chapters section:nth-child(2) a")
	for i, l := range lessons {
		p.view("question", l.Title)
		shown := evaluate[string](p, `document.body.innerText + document.title + location.href`)
		for _, spoiler := range []string{strings.ReplaceAll(l.Explanation, "`", ""), l.Command, l.Scenario, "func ", "invariant"} {
			if spoiler != "" && strings.Contains(shown, spoiler) {
				p.T.Errorf("%s shows %q before the prediction", l.ID, spoiler)
			}
		}
		right := i > 0
		p.Click(fmt.Sprintf(`#choices [value="%d"]`, slices.IndexFunc(l.Choices, func(c course.Choice) bool { return c.Right == right })))
		p.Click("#check")
		if l.Scenario == "" {
			p.view("command", l.Command)
		} else {
			p.view("trace", "Event 1 of")
			if title := evaluate[string](p, `header.title`); !strings.HasPrefix(title, l.Scenario+":") {
				p.T.Errorf("%s shows the trace of %s", l.ID, title)
			}
		}
		p.want("#judgement", map[bool]string{true: "Correct", false: "You predicted"}[right], "#source", strings.Fields(l.Source[0])[0], "#source", "func ")
		if i == 0 {
			p.Screenshot("course-2-command")
		}
		p.Click("#next")
	}
	p.view("question", course.Chapters()[2].Lessons[0].Title)
}

func keepProgress(p *tab) {
	n := len(course.Chapters()[1].Lessons)
	evaluate[bool](p, `history.back(), true`)
	p.view("trace", fmt.Sprintf("End of the chapter: %d of %d lessons done, %d predicted correctly", n, n, n-1))
	p.Do(chromedp.Reload())
	p.view("trace", "Correct")
	p.Click("#again")
	p.view("question", "Your prediction")
	p.Click("#home")
	p.view("contents", fmt.Sprintf("Chapter 2 · %d of %d done", n-1, n))
}

func searchGlossary(p *tab) {
	p.Click("#query")
	p.Do(chromedp.KeyEvent("<img>"))
	p.view("glossary", "No terms for “<img>”")
	evaluate[bool](p, `history.back(), true`)
	p.view("contents", "Continue with 1.1")
	p.Click("#query")
	p.Do(chromedp.KeyEvent("vote"))
	p.view("glossary", "for “vote”")
	p.want("#terms", "VOTE-REQ", "#terms code", "weensydb lab run two-phase-commit/")
	p.Screenshot("course-3-glossary")
	p.Click("#terms a")
	p.view("question", course.FindLesson("missing-vote").Title)
}

// predictByKeyboard follows a lesson with a trace, whose viewer must no longer take the arrow keys.
func predictByKeyboard(p *tab) {
	p.Do(chromedp.KeyEvent(kb.Tab + kb.ArrowDown))
	p.Screenshot("course-4-question")
	p.Do(chromedp.KeyEvent(kb.Enter))
	p.view("trace", "lab exercise two-phase-commit")
	p.Do(chromedp.KeyEvent(kb.ArrowRight))
	p.Until("#event-title", "Event 2 ")
	p.Screenshot("course-5-trace")
	p.Do(chromedp.KeyEvent(kb.Tab + kb.Enter))
	p.view("question", course.FindLesson("missing-decision").Title)

	dark := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}}}
	if _, err := chromedp.Call(p.Context, emulation.SetEmulatedMedia, dark); err != nil {
		p.T.Fatal(err)
	}
	p.Do(chromedp.Navigate(p.Origin + "?lesson=philosophers"))
	p.view("trace", "Correct")
	p.Click("#outcome.blocked")
	p.Until("#lock-graph", "Deadlock")
	p.Screenshot("course-6-dark")
}

func courseOnPhone(p *tab) {
	for _, c := range []struct{ query, view, text string }{
		{"?lesson=none", "contents", "names no lesson"}, {"?q=", "glossary", "CSMA/CD"}, {"?lesson=nat", "question", "NAT"},
		{"?lesson=exchange", "command", "exchangeLockingBoth"}, {"?lesson=philosophers", "trace", "dine"},
	} {
		p.Do(chromedp.Navigate(p.Origin + c.query))
		p.view(c.view, c.text)
		fitPhone(p)
		p.Screenshot("course-7-narrow-" + c.view)
	}
}

// leaveCourse follows the links to the page for steering a run.
func leaveCourse(p *tab) {
	for _, address := range evaluate[[]string](p, `["steer", "to-scenarios"].map(id => document.getElementById(id).href)`) {
		_, scenario, _ := strings.Cut(address, "?scenario=")
		p.Do(chromedp.Navigate(address))
		p.Until("#command", "weensydb lab run "+scenario)
		p.want("#scenario", "raft/election", "#to-course", "Course")
	}
}
