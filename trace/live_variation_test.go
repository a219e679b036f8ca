//go:build integration

package trace_test

import (
	"fmt"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weensydb/internal/lab/course"
)

// wantWorkers goes to the verdict of a variation of two-phase commit.
func (p *tab) wantWorkers(state, verdict string) {
	p.T.Helper()
	p.Do(chromedp.KeyEvent(kb.End))
	p.want("#caption", verdict, `[data-card="1"] .now`, state, `[data-card="2"] .now`, state)
}

// crashCoordinator crashes the coordinator from the picture, before and after it has logged its decision.
// The workers block both times. When it restarts, its log decides the outcome.
func crashCoordinator(p *tab) {
	for i, c := range []struct{ log, outcome string }{{"empty log", "ABORT"}, {"COMMIT", "COMMIT"}} {
		address := fmt.Sprint("?lesson=commit#", 2+i)
		evaluate[bool](p, fmt.Sprintf(`visit(%q), true`, address))
		p.view("picture", fmt.Sprint(2+i, " / 7"))
		p.Click("[data-card=c]")
		p.Until("#caption", "The coordinator crashes.")
		p.want("[data-card=c] h2", "crashed", "[data-card=c] .log", c.log)
		p.wantWorkers("READY", "The run ends blocked: worker 1 is still in READY")
		p.Screenshot("variation-blocked-" + c.outcome)

		p.Click("[data-card=c]")
		p.Until("#caption", "The coordinator restarts")
		p.Do(chromedp.Reload())
		p.Until("#caption", "The coordinator restarts")
		p.wantWorkers(c.outcome, "All invariants hold.")
		p.Screenshot("variation-restarted-" + c.outcome)

		p.Do(chromedp.KeyEvent(kb.Escape + kb.Escape))
		p.wantAddress(address)
		p.Wait(`!at("to-lesson").checkVisibility()`)
	}
}

// loseVote loses a message with the keyboard, and leaves the variation with the key of a clicker.
func loseVote(p *tab) {
	p.Do(chromedp.KeyEvent(kb.PageUp))
	evaluate[bool](p, `[...document.querySelectorAll(".chip.flying.clickable")].at(-1).focus(), true`)
	p.Do(chromedp.KeyEvent(kb.Enter))
	p.Until("#caption", "VOTE-COMMIT from worker\u00a02 to the coordinator is lost.")
	p.want(".chip.lost", "VOTE-COMMIT")
	p.wantWorkers("ABORT", "All invariants hold.")
	p.Do(chromedp.KeyEvent(kb.PageDown))
	p.wantAddress("?lesson=commit#2")
	p.view("picture", "2 / 7")
	evaluate[bool](p, `history.back(), true`)
	p.view("picture", "All invariants hold.")
}

// crowdPicture opens a step that has more messages than its picture has room for.
func crowdPicture(p *tab) {
	evaluate[bool](p, `visit("?lesson=nat&faults=crash+a+after+row+39#5"), true`)
	p.view("picture", course.FindLesson("nat").Title)
	if faults := evaluate[[]string](p, "("+layoutFaults+")()"); len(faults) > 0 {
		p.T.Errorf("in a crowded variation: %q", faults)
	}
}

// unknownFaults opens a variation that the export does not have.
func unknownFaults(p *tab) {
	evaluate[bool](p, `visit("?lesson=commit&faults=constructor#3"), true`)
	p.view("picture", "this site has no recording of it")
	p.wantAddress("?lesson=commit")
}
