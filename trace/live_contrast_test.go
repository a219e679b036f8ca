//go:build integration

package trace_test

import (
	_ "embed"
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"weensydb/internal/lab/course"
	"weensydb/internal/testutil"
)

// faintTexts is a JavaScript function that lists the texts of a page whose contrast is too low.
//
//go:embed testdata/contrast.js
var faintTexts string

// testContrast checks the slides and the trace of two lessons, or with TEST_LONG=1 of all, in both themes. It also
// clicks on their nodes, and opens the page for steering a run.
func testContrast(t *testing.T, b browser) {
	const check = `(async (faint, slides) => {
		const found = slides().flatMap(faint).toArray();
		const show = async address => {
			history.pushState(null, "", address);
			await showAddress();
			found.push(...faint());
		};
		await show(lessonAddress(lesson, "source", 2));
		await show(lessonAddress(lesson, "trace", lastRow()));
		await show(lessonAddress(lesson, "picture", played.steps.length >> 1));
		for (const click of [...at("drawing").querySelectorAll("[data-card]")].map(clickOn).filter(Boolean).slice(0, 3)) {
			const run = await site.lesson(lesson.id, click);
			const query = variationQuery(run.faults, 0);
			for (const place of [run.opens, "end"]) await show(lessonAddress(lesson, "picture", place, query));
			await show(lessonAddress(lesson, "trace", lastRow(), query));
		}
		return [...new Set(found)];
	})(%s, %s)`
	p := b.visitLab(t, "")
	for _, theme := range []string{"light", "dark"} {
		p.emulate("prefers-color-scheme", theme)
		p.Do(chromedp.Navigate(p.Origin))
		p.view("contents", "Start the course")
		evaluate[bool](p, `keepAddress = () => {}, matchMedia = () => ({matches: true}), true`) // without animations
		p.wantContrast(theme + " contents")
		for _, l := range course.Lessons() {
			if testutil.Size(0, 0, 1) == 0 && l.ID != "counter" && l.ID != "missing-decision" {
				continue
			}
			p.showSlide(l.ID, "0")
			script := fmt.Sprintf(check, faintTexts, slides)
			for _, text := range result(p, chromedp.Evaluate[[]string](script, chromedp.EvalAwaitPromise)) {
				t.Errorf("%s %s: %s", theme, l.ID, text)
			}
		}
		p.Do(chromedp.Navigate(p.Origin + "?scenario=raft/election"))
		p.Until("#command", "weensydb lab run")
		evaluate[bool](p, `go(events.find(e => e.kind === "crash").seq), true`)
		p.wantContrast(theme + " raft/election")
	}
}

func (p *tab) wantContrast(name string) {
	p.T.Helper()
	for _, text := range evaluate[[]string](p, "("+faintTexts+")()") {
		p.T.Errorf("%s: %s", name, text)
	}
}
