//go:build integration

package trace_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"weensydb/internal/lab/course"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/browsertest"
)

// offeredCrashes lists the clicks on nodes at the first, middle and last step of the lesson.
const offeredCrashes = `[...new Set([1, played.steps.length >> 1, played.steps.length - 1])].flatMap(step => {
	goToStep(step);
	return [...at("drawing").querySelectorAll("[data-card]")].map(clickOn)
		.filter(click => click?.do === "crash").map(click => ({name: step + "-" + click.target, click}));
})`

// showVerdict plays the variation of a click, and lists what is wrong with its slides.
const showVerdict = `site.lesson(lesson.id, %s).then(run => {
	const found = [];
	openLesson(lesson, run);
	for (let step = run.opens; lesson.id === "broken-ring" && step < run.steps.length; step++) {
		goToStep(step);
		const count = text => at("drawing").innerText.split(text).length - 1;
		if (count("TOKEN") > 1 || count("token of") > 1) found.push("step " + step + " shows two tokens");
	}
	goToStep(run.steps.length);
	for (const node of run.verdict?.nodes ?? []) {
		const title = cards.get(node)?.querySelector("h2").firstChild.data;
		if (!at("caption").textContent.includes(title)) found.push("the verdict does not call " + node + " " + title);
	}
	return found.concat((%s)());
})`

// TestCrashedLessons crashes each node of a few lessons, or with TEST_LONG=1 of all, and checks the slide with the
// verdict. To look at those slides:
//
//	TEST_LONG=1 go test -tags integration ./trace -run 'CrashedLessons/zoomed/^pbft$' -screenshots DIR
func TestCrashedLessons(t *testing.T) {
	b, origin := browser{browsertest.Start(t)}, serveLab(t)
	few := []string{"missing-decision", "four-generals", "pbft", "silent-holder", "broken-ring"}
	isEveryLesson := testutil.Size(0, 0, 1) == 1
	for _, screen := range []struct {
		name          string
		width, height int64
	}{{"zoomed", 1920 / 2, 1080 / 2}, {"phone", 390, 844}} {
		t.Run(screen.name, func(t *testing.T) {
			p := &tab{b.Visit(t, origin, "", screen.width, screen.height)}
			p.emulate("prefers-reduced-motion", "reduce")
			for _, l := range course.Lessons() {
				if l.Scenario == "" || !isEveryLesson && !slices.Contains(few, l.ID) {
					continue
				}
				t.Run(l.ID, func(lesson *testing.T) {
					if l.ID != few[0] {
						testutil.SoakOnly(lesson)
					}
					p.T = lesson
					p.openLesson(origin, l)
					if p.crashEachNode(screen.name+"-"+l.ID) == 0 && evaluate[bool](p, `hasVariations()`) {
						lesson.Error("no node can be crashed")
					}
				})
			}
			if complaints := p.Complaints(); len(complaints) > 0 {
				t.Errorf("the browser complains: %q", complaints)
			}
		})
	}
}

// crashEachNode returns the number of variations that it has checked.
func (p *tab) crashEachNode(name string) int {
	crashes := evaluate[[]struct {
		Name  string
		Click json.RawMessage
	}](p, offeredCrashes)
	for _, c := range crashes {
		script := fmt.Sprintf(showVerdict, c.Click, layoutFaults)
		for _, fault := range result(p, chromedp.Evaluate[[]string](script, chromedp.EvalAwaitPromise)) {
			p.T.Errorf("after the click %s: %s", c.Click, fault)
		}
		p.Screenshot("crashed-" + name + "-" + c.Name)
	}
	return len(crashes)
}
