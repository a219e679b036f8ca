//go:build integration

package trace_test

import (
	"fmt"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// showSlide opens a place of the course, and waits for it.
func (p *tab) showSlide(id, place string) {
	p.T.Helper()
	const show = `history.pushState(null, "", "?lesson=%s#%s"), showAddress().then(() => true)`
	result(p, chromedp.Evaluate[bool](fmt.Sprintf(show, id, place), chromedp.EvalAwaitPromise))
}

// clickMessage clicks the label of the last message in the picture that is "FROM->TO KIND".
func (p *tab) clickMessage(message string) {
	p.T.Helper()
	const find = `[...at("overlay").querySelectorAll(".chip.clickable")]
		.map(chip => arrows.find(a => String(a.message.id) === chip.dataset.message).message)
		.findLast(m => m.from + "->" + m.to + " " + m.kind === %q).id`
	p.Click(fmt.Sprintf(`.chip.clickable[data-message="%d"]`, evaluate[int](p, fmt.Sprintf(find, message))))
}

// stepUntil steps through a variation until its caption has a text. No caption on the way may have another.
func (p *tab) stepUntil(want, not string) {
	p.T.Helper()
	const steps = `(() => {
		const has = text => at("caption").textContent.replaceAll("\u00a0", " ").includes(text);
		while (!has(%[1]q) && !has(%[2]q) && stepNumber < played.steps.length) stepForward();
		return has(%[1]q) && !has(%[2]q);
	})()`
	if !evaluate[bool](p, fmt.Sprintf(steps, want, not)) {
		p.T.Fatalf("the caption is %q, want %q", evaluate[string](p, `at("caption").textContent`), want)
	}
}

func (p *tab) wantVerdict(text string) {
	p.T.Helper()
	p.Do(chromedp.KeyEvent(kb.End))
	p.want("#caption", text)
}

// endDuel leads to a run that settles only after the scenario's End.
func endDuel(p *tab) {
	p.showSlide("two-proposers", "1")
	p.Click(`[data-card="1"]`)
	p.Until("#caption", "crashes")
	p.stepUntil("retries at once", "times out")
	p.Screenshot("truth-retry")

	p.showSlide("two-proposers", "1")
	p.Click(`[data-card="1"]`)
	p.Until("#caption", "crashes")
	p.stepUntil("Ben logs", "times out")
	p.clickMessage("ben->3 PREPARE")
	p.Until("#caption", "PREPARE from Ben to acceptor\u00a03 is lost")
	p.wantVerdict("All invariants hold. The chosen value is tea.")
	p.Screenshot("truth-duel")
}

// undoCrash crashes the only proposer, and then changes the past.
func undoCrash(p *tab) {
	p.showSlide("consensus", "1")
	p.Click("[data-card=ann]")
	p.Until("#caption", "Ann crashes")
	p.wantVerdict("No value is chosen.")

	p.showSlide("consensus", "3")
	p.Click("[data-card=ann]")
	p.Until("#caption", "Ann crashes")
	p.Do(chromedp.KeyEvent(kb.ArrowLeft + kb.ArrowLeft))
	p.clickMessage("1->ann PROMISE")
	p.Until("#caption", "This undoes the later crash of Ann.")
	p.Screenshot("truth-undone")
}

// restartAtVerdict restarts a coordinator after the time that the verdict has named.
func restartAtVerdict(p *tab) {
	p.showSlide("commit", "3")
	p.Click("[data-card=c]")
	p.Until("#caption", "The coordinator crashes.")
	p.wantVerdict("blocked for 960ms so far")
	p.Click("[data-card=c]")
	p.Until("#caption", "961 ms pass. The coordinator restarts")
	p.stepUntil("after blocking for 962ms", "invariants")
	p.Screenshot("truth-blocked-for")

	p.showSlide("missing-decision", "end")
	p.want("#result", "blocked for 40ms so far")
	p.Click("[data-card=c]")
	p.Until("#caption", "The coordinator restarts")
	p.stepUntil("after blocking for 60ms", "invariants")
}

// loseReply changes a step of a lesson in its middle. What has happened earlier in that step is still told.
func loseReply(p *tab) {
	p.showSlide("restart-in-ready", "4")
	p.clickMessage("1->2 READY")
	p.Until("#caption", "READY from worker\u00a01 to worker\u00a02 is lost")
	p.Do(chromedp.KeyEvent(kb.ArrowLeft))
	p.want("#caption", "INQUIRE to the coordinator is lost", ".chip.lost", "INQUIRE")
}

// restartTraitor restarts a node for which the run does not wait.
func restartTraitor(p *tab) {
	p.showSlide("pbft", "5")
	p.Click(`[data-card="4"]`)
	p.Until("#caption", "crashes")
	p.Click(`[data-card="4"]`)
	p.Until("#caption", "Replica\u00a04 restarts")
}

// doubleClick waits between its clicks until an expression is true.
func (p *tab) doubleClick(selector, then string) {
	p.T.Helper()
	const middle = `(r => [r.x + r.width / 2, r.y + r.height / 2])(document.querySelector(%q).getBoundingClientRect())`
	at := evaluate[[2]float64](p, fmt.Sprintf(middle, selector))
	p.Do(chromedp.MouseClickXY(at[0], at[1]))
	p.Wait(then)
	p.Do(chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(2)))
}

// doubleClicks puts the first choice of a question under the pointer. A button that stays takes both clicks.
func doubleClicks(p *tab) {
	p.showSlide("consensus", "end")
	evaluate[string](p, `at("choices").style.cssText = "position: absolute; inset: 0; margin: 0"`)
	p.doubleClick("#next", `lesson.id === "paxos"`)
	if evaluate[bool](p, `at("choices").style.cssText = "", !!predicted(lesson) || stepNumber > 0`) {
		p.T.Error("a double click on the link to the next lesson makes a prediction")
	}
	p.doubleClick("#step-forward", `stepNumber === 1`)
	p.wantAddress("?lesson=paxos#2")
}

// compareBlocked follows the link of an exported lesson to a blocked run.
func compareBlocked(p *tab) {
	p.showSlide("consensus", "end")
	p.Do(chromedp.Navigate(evaluate[string](p, `at("related").querySelector("a[href*=lost-majority]").href`)))
	p.Until("#outcome.blocked", "This run ends blocked")
}

// disconnectShard uses the page for steering a run.
func disconnectShard(p *tab) {
	p.Do(chromedp.Navigate(p.Origin + "?scenario=shards/transaction&faults=cut+1<->*+at+150ms"))
	p.Until("#outcome.blocked", "This run ends blocked")
}
