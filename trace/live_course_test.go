//go:build integration

package trace_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weensydb/internal/lab/course"
)

func testCourse(t *testing.T, b browser) {
	p := b.visitLab(t, "")
	steps := []func(*tab){predict, searchGlossary, readVerdicts, followAddress, hurry, playScheduler,
		crashCoordinator, loseVote, crowdPicture, endDuel, undoCrash, restartAtVerdict, loseReply, restartTraitor,
		doubleClicks, courseOnPhone, leaveCourse, disconnectShard}
	for _, step := range steps {
		step(p)
	}
	if complaints := p.Complaints(); len(complaints) > 0 {
		t.Errorf("the browser complains: %q", complaints)
	}
}

// testStaticCourse uses the exported course below a path of a plain web server. TestLectureHall opens it from a folder.
func testStaticCourse(t *testing.T, b browser) {
	server := httptest.NewServer(http.StripPrefix("/class", http.FileServer(http.Dir(path.Dir(exportLab(t))))))
	t.Cleanup(server.Close)
	p := &tab{b.Visit(t, server.URL+"/class/", "", 1366, 768)}
	p.view("contents", "All scenarios (needs lab serve)")
	steps := []func(*tab){predict, searchGlossary, playScheduler, crashCoordinator, loseVote, unknownFaults,
		restartAtVerdict, compareBlocked}
	for _, step := range steps {
		step(p)
	}
	p.Do(chromedp.Navigate(p.Origin + "?lesson=missing-decision#end"))
	p.view("picture", "Inject your own faults (needs lab serve)")
	p.Do(chromedp.Navigate(evaluate[string](p, `at("related").querySelector("a").href`)))
	p.Until("h1", course.FindLesson("missing-decision").Related[0])
	if complaints := p.Complaints(); len(complaints) > 0 {
		t.Errorf("the browser complains: %q", complaints)
	}
}

// view waits for a view of the course, with a text in it. The page has then finished its requests.
func (p *tab) view(name, text string) {
	p.T.Helper()
	p.Wait(fmt.Sprintf(`document.body.dataset.view === %q && document.body.innerText.includes(%q)`, name, text))
}

func (p *tab) wantAddress(want string) {
	p.T.Helper()
	p.Wait(fmt.Sprintf(`location.search + location.hash === %q`, want))
}

// predict answers the first two lessons of a chapter: one wrongly with the keyboard, and one correctly with the mouse.
func predict(p *tab) {
	p.view("contents", "Start the course")
	p.Screenshot("course-contents")
	evaluate[bool](p, `["beforeprint", "afterprint"].every(name => dispatchEvent(new Event(name)))`) // no run is loaded yet
	lessons := course.Chapters()[1].Lessons
	p.Click("#chapters section:nth-child(2) a")
	for i, l := range lessons[:2] {
		p.view("picture", l.Title)
		shown := evaluate[string](p, `document.body.innerText + document.title`)
		for _, spoiler := range []string{strings.ReplaceAll(l.Explanation, "`", ""), l.Command, "result:"} {
			if strings.Contains(shown, spoiler) {
				p.T.Errorf("%s shows %q before the prediction", l.ID, spoiler)
			}
		}
		choice := slices.IndexFunc(l.Choices, func(c course.Choice) bool { return c.Right == (i > 0) })
		if i == 0 {
			tabs := evaluate[int](p, `[...at("lesson").querySelectorAll("[tabindex], button")].filter(e => e.checkVisibility()).indexOf(at("choices").firstChild)`)
			p.Do(chromedp.KeyEvent(strings.Repeat(kb.Tab, tabs+choice+1) + kb.Enter))
		} else {
			p.Click(fmt.Sprintf(`#choices [value="%d"]`, choice))
		}
		p.wantAddress("?lesson=" + l.ID + "#1")
		p.Do(chromedp.KeyEvent(kb.End))
		p.want("#judgement", []string{"You predicted", "Correct"}[i], "#output", "result: deadlock")
		p.Click("#next")
	}
	p.view("picture", lessons[2].Title)
	p.Do(chromedp.KeyEvent(kb.PageUp))
	p.view("picture", "Correct")
	p.Do(chromedp.Reload())
	p.view("picture", "Correct")
	p.Click("#to-contents")
	p.view("contents", "2 predicted, 1 correctly")
}

func searchGlossary(p *tab) {
	p.Click("#query")
	p.Do(chromedp.KeyEvent("<img>"))
	p.view("glossary", "No terms for “<img>”")
	evaluate[bool](p, `history.back(), true`)
	p.view("contents", "Continue with 1.1")
	p.Click("#query")
	p.Do(chromedp.KeyEvent("2pc"))
	p.view("glossary", "for “2pc”")
	p.want("#terms dt", "two-phase commit", "#terms code", "weensydb lab run two-phase-commit/")
	p.Click("#terms a")
	p.view("picture", course.FindLesson(course.Lookup("2pc").Lesson).Title)
}

// readVerdicts checks that the answers word each kind of violation as a sentence.
func readVerdicts(p *tab) {
	for _, c := range [][2]string{
		{"counter", "counter = 1 instead of 2."}, {"spin-lock", "= 2, but the limit is 1."}, {"circuits", "12 of 36 datagrams never arrive."},
		{"missing-decision", "holds the lock on account 1."}, {"bully", "2 and node 3 act as the leader."},
	} {
		evaluate[bool](p, fmt.Sprintf(`visit("?lesson=%s#end"), true`, c[0]))
		p.view("picture", c[1])
	}
}

// followAddress opens two-phase commit at a step, and checks that the picture, the source and the trace agree.
func followAddress(p *tab) {
	const lesson = "?lesson=missing-decision"
	p.emulate("prefers-color-scheme", "dark")
	p.Do(chromedp.Navigate(p.Origin + lesson + "#1"))
	p.view("picture", "1 / ")
	p.want(`[data-card=c] .now`, "WAIT", `[data-card="2"] .now`, "INIT", `[data-card="2"] .log`, "empty log", ".chip.flying", "VOTE-REQ")

	evaluate[bool](p, `new MutationObserver(() => { window.hasMoved ||= document.getAnimations().length > 0; }).observe(at("overlay"), {childList: true}), true`)
	p.Do(chromedp.KeyEvent(kb.ArrowRight))
	p.Wait(`window.hasMoved`)
	p.Wait(`!document.getAnimations().length && document.querySelector(".chip.flying")?.textContent === "VOTE-COMMIT"`)
	p.wantAddress(lesson + "#2")
	p.want(`[data-card="2"] .now`, "READY", `[data-card="2"] .log .new`, "READY", ".chip.arrived", "VOTE-REQ")
	p.Screenshot("course-dark")

	p.Click("#to-source")
	p.view("source", "internal/protocols/commit/worker.go")
	p.Wait(`at("source").querySelector(".current")`)
	p.Click("#to-trace")
	p.view("trace", "hollow dots")
	p.want("#what", "sends VOTE-COMMIT")
	if text := evaluate[string](p, `document.body.innerText`); strings.Contains(text, "starts") || strings.Contains(text, "Show nodes") || strings.Count(text, "ends blocked") != 1 {
		p.T.Errorf("the trace has clutter:\n%s", text)
	}
	p.Screenshot("course-trace")
	row := evaluate[int](p, `cursor`)
	p.Do(chromedp.KeyEvent(kb.PageDown))
	p.wantAddress(fmt.Sprintf("%s&view=trace#%d", lesson, row+1))
	p.Do(chromedp.Reload())
	p.view("trace", "hollow dots")
	p.Wait(fmt.Sprint(`cursor === `, row+1))
	p.Click("#to-picture")
	p.wantAddress(lesson + "#2")
}

// hurry leaves views before they have finished. A script that then fails is among the browser's complaints.
func hurry(p *tab) {
	p.Do(chromedp.Navigate(p.Origin + "?lesson=raft#1"))
	p.view("picture", "1 / ")
	const leaveAnimation = `new Promise(done => {
		const draw = drawBeat;
		let late = 0;
		goToStep(2);
		drawBeat = () => late++;
		setView("trace");
		setTimeout(() => { drawBeat = draw; done(late); }, 3 * flightTime);
	}).then(late => window.lateBeats = [late]), true`
	evaluate[bool](p, leaveAnimation)
	p.Wait(`window.lateBeats?.[0] === 0`)

	first, second := course.Lessons()[0], course.Lessons()[1]
	evaluate[bool](p, fmt.Sprintf(`visit("?lesson=%s"), true`, first.ID)) // from a trace to a command
	p.view("picture", first.Title)
	p.Do(chromedp.KeyEvent(kb.PageUp + kb.End))
	p.view("picture", "Next lesson")
	evaluate[bool](p, `at("next").click(), at("next").click(), true`)
	p.view("picture", second.Title)
	requests := fmt.Sprintf(`performance.getEntriesByType("resource").filter(r => r.name.endsWith("id=%s")).length`, second.ID)
	if n := evaluate[int](p, requests); n > 1 {
		p.T.Errorf("the next lesson runs %d times", n)
	}
}

// playScheduler misses the lost update, causes it, and causes a deadlock.
func playScheduler(p *tab) {
	p.Do(chromedp.Navigate(p.Origin + "?lesson=counter&view=source#4"))
	p.view("source", "overwrites the first update")
	p.want("#source .current", "Store")
	p.Do(chromedp.Navigate(p.Origin + "?lesson=counter#end"))
	p.view("picture", "Play the scheduler")
	p.Click("#try")
	p.view("scheduler", "You are the scheduler")
	p.Do(chromedp.KeyEvent("11122")) // thread 1 has only two lines
	p.want("#game-state", "That took 4 turns. Undo back to turn 2, the last chance", ".cell b", "2")
	p.Do(chromedp.KeyEvent(kb.ArrowLeft + kb.ArrowLeft + kb.ArrowLeft))
	p.want("#game-state", "Turn 2:", ".thread:first-child .current", "Store", ".thread:last-child .current", "Load")
	p.Click(`[data-turn="2"]`)
	p.Do(chromedp.KeyEvent("12"))
	p.Click("#to-scheduler")
	p.want("#game-state", "You broke it: counter: 1")
	p.wantAddress("?lesson=counter&view=scheduler#1212")

	p.Do(chromedp.Navigate(p.Origin + "?lesson=philosophers&view=scheduler#12312x9"))
	p.view("scheduler", "blocked")
	p.Screenshot("course-scheduler")
	p.Do(chromedp.KeyEvent(kb.PageDown))
	p.want("#game-state", "You broke it: deadlock")
	p.Do(chromedp.KeyEvent(kb.PageDown))
	p.view("picture", course.FindLesson("numbered-forks").Title)
}

func courseOnPhone(p *tab) {
	p.Do(chromedp.EmulateViewport(683, 384))
	p.Do(chromedp.Navigate(p.Origin + "?lesson=missing-decision#2"))
	p.view("picture", "2 / ")
	if faults := evaluate[[]string](p, "("+layoutFaults+")()"); len(faults) > 0 {
		p.T.Errorf("in a small window: %q", faults)
	}
	for i, c := range []struct{ query, view, text string }{
		{"?lesson=none", "contents", "names no lesson"}, {"?q=", "glossary", "CSMA/CD"}, {"?lesson=nat", "picture", "NAT"},
		{"?lesson=exchange&view=source", "source", "exchangeLockingBoth"}, {"?lesson=philosophers&view=trace", "trace", "Lock order"},
	} {
		p.Do(chromedp.Navigate(p.Origin + c.query))
		p.view(c.view, c.text)
		fitPhone(p)
		p.Screenshot(fmt.Sprint("course-narrow-", i))
	}
}

// leaveCourse follows the link to the page for steering a run, which opens at the same row.
func leaveCourse(p *tab) {
	p.Do(chromedp.Navigate(p.Origin + "?lesson=missing-decision#end"))
	p.view("picture", "Inject your own faults")
	row := evaluate[int](p, `lastRow()`)
	p.Do(chromedp.Navigate(evaluate[string](p, `at("steer").href`)))
	p.Until("#command", "weensydb lab run two-phase-commit/coordinator-dead")
	p.Wait(fmt.Sprint(`cursor === `, row))
	p.want("#scenario", "raft/election", "#to-course", "Course")
}
