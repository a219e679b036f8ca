//go:build integration

package trace_test

// The tests of the page of package live are here, because all browser tests share one Chromium.

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weensydb/internal/lab/live"
	"weensydb/internal/testutil"
)

// openLab is visitLab for a query that names a run, and waits for that run.
func (b browser) openLab(t testing.TB, query string) *tab {
	t.Helper()
	p := b.visitLab(t, query)
	p.Until("#command", "weensydb lab run")
	return p
}

// visitLab starts a live laboratory, and opens it at a query.
func (b browser) visitLab(t testing.TB, query string) *tab {
	t.Helper()
	return &tab{b.Visit(t, serveLab(t), query, 1360, 860)}
}

// serveLab starts a live laboratory, and returns its address.
func serveLab(t testing.TB) string {
	t.Helper()
	l := testutil.Listen(t)
	ctx, stop := context.WithCancel(context.Background())
	served := make(chan error)
	go func() { served <- live.Serve(ctx, l, nil) }()
	t.Cleanup(func() {
		stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return "http://" + l.Addr().String() + "/"
}

// want checks that the text of each element contains the string after its selector.
func (p *tab) want(pairs ...string) {
	p.T.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if got := evaluate[string](p, fmt.Sprintf(`document.querySelector(%q).textContent`, pair[0])); !strings.Contains(got, pair[1]) {
			p.T.Fatalf("%s shows %q, want %q", pair[0], got, pair[1])
		}
	}
}

// enter replaces the value of a field, as a user does who then leaves it.
func (p *tab) enter(selector, expression string) {
	p.T.Helper()
	evaluate[bool](p, fmt.Sprintf(`(field => (field.value = %s, field.dispatchEvent(new Event("change"))))(document.querySelector(%q))`, expression, selector))
}

func testLive(t *testing.T, b browser) {
	p := b.openLab(t, "?scenario=two-phase-commit/fault-free")
	for _, step := range []func(*tab){blockAndCommit, dropAndUndo, cutAndHeal, rejectInput, preempt, fitPhone} {
		step(p)
	}
	// Chromium logs each answer with an error status.
	if complaints := slices.DeleteFunc(p.Complaints(), func(c string) bool { return strings.Contains(c, "status of 400") }); len(complaints) > 0 {
		t.Errorf("the browser complains: %q", complaints)
	}
}

// blockAndCommit crashes the coordinator of a two-phase commit between its commit record and
// its first COMMIT. Then it steps back and restarts it.
func blockAndCommit(p *tab) {
	p.want("#outcome", "ends green", "#event-title", "Row 1 ", "#lesson", "commit point")
	p.Screenshot("1-open")
	p.Click(`li[data-seq="15"] > span`)
	p.want("#what", "c syncs its log: COMMIT")
	p.Click(`#names [data-node="c"]`)
	p.Screenshot("2-menu")
	p.Click(`#menu [data-do="crash"]`)
	p.Until("#command", "--fault 'crash c after row 15'")
	p.want("#outcome.blocked", "node 1 is still in READY", "#what", "c crashes", "#declared", "ends green")
	p.Screenshot("3-blocked")
	p.Click("#outcome")
	p.want(`article[data-node="1"]`, "READY", `article[data-node="2"]`, "READY")

	p.Click("#back")
	p.Click("#fault-list .jump")
	p.Click(`#network [data-node="c"]`)
	p.Click(`#menu [data-do="restart"]`)
	p.Until("#command", "--fault 'crash c after row 15 for 1ms'")
	p.want("#what", "c starts")
	p.Screenshot("4-restarted")
	committed := func() {
		p.Click("#last")
		p.want("#outcome.green", "ends green", `article[data-node="1"]`, "COMMIT", `article[data-node="2"]`, "COMMIT")
	}
	committed()

	// A step back from the crash, and a branch without it, commits as well.
	p.Click("#fault-list .jump")
	p.Click("#back")
	p.want("#fault-list", "later")
	p.Click("#branch")
	p.Until("#fault-list", "None")
	p.want("#notice", "Discarded the later fault")
	committed()
}

// dropAndUndo drops a message by its arrow, reloads the address, and goes back.
func dropAndUndo(p *tab) {
	p.Click("#first")
	p.Click(`g[data-message="3"] .arrow`)
	p.Click(`#menu [data-do="lose"]`)
	p.Until("#command", "--fault 'lose 1->c VOTE-COMMIT 1'")
	p.Click("#forward")
	p.Wait(`location.hash === "#10"`)
	p.Do(chromedp.Reload())
	p.Until("#what", "VOTE-COMMIT from 1 to c is lost")
	p.Click(`li[aria-current] strong`)
	p.Click(`#menu [data-do="delay"]`)
	p.Until("#command", "--fault 'delay 1->c VOTE-COMMIT 1 by 2ms'")
	p.Click("#undo")
	p.Until("#command", "--fault 'lose 1->c VOTE-COMMIT 1'")
	p.want("#event-title", "Row 10 ")
	p.Click("#fault-list .remove")
	p.Until("#fault-list", "None")
}

// cutAndHeal uses only the keyboard.
func cutAndHeal(p *tab) {
	p.Do(chromedp.KeyEvent(kb.Home))
	evaluate[bool](p, `document.querySelector("#network [data-link]").focus(), true`)
	p.Do(chromedp.KeyEvent(" " + kb.ArrowDown + kb.Enter))
	p.Until("#command", "--fault 'cut c->1 after row 1'")
	p.Do(chromedp.KeyEvent("jjjjj " + kb.Enter))
	p.Until("#command", "--fault 'cut c->1 after row 1 for 2ms'")
	p.want("#what", "healed")
}

// rejectInput checks that invalid input is reported, and that neither it nor the run is lost.
func rejectInput(p *tab) {
	const before = "cut c->1 after row 1 for 2ms"
	p.Click("#editor summary")
	for script, want := range map[string]string{`"crash <img> at 1ms"`: `unknown node "<img>"`, `"#".repeat(2e5)`: "longer than the limit"} {
		p.enter("#script", script)
		p.Click("#apply")
		p.Until("#script-error", want)
		if !evaluate[bool](p, `document.querySelector("#script").value === `+script) {
			p.T.Errorf("the script %s is lost", script)
		}
	}
	p.enter("#seed", `"-1"`)
	p.Until("#notice.error", `the seed "-1"`)
	p.want("#command", before)

	p.Do(chromedp.Navigate(p.Origin + "?scenario=philosophers/naive#999"))
	p.Until("#lock-graph", "Deadlock")
	if strings.Contains(evaluate[string](p, `document.querySelector("#nodes").textContent`), "lockOrder") {
		p.T.Error("the lock order is listed as state")
	}
	p.enter("#scenario", `"two-phase-commit/impatient-worker"`)
	p.Until("#outcome.red", "ends red all or nothing")
	p.Do(chromedp.Navigate(p.Origin + "?scenario=raft/election&faults=explode"))
	p.Until("#notice.error", "line 1: explode: unknown fault")
	p.want("#command", "raft/election")
}

// preempt checks that a scenario about threads offers nothing else.
func preempt(p *tab) {
	p.Do(chromedp.Navigate(p.Origin + "?scenario=sync/atomic-increment"))
	p.Until("#command", "sync/atomic-increment")
	p.wantValue(`document.querySelector("#network").checkVisibility() + document.querySelector("#examples").textContent.replace(/ .*/g, "")`, "falsedelay")
	p.Click(`g[data-message="1"] .arrow`)
	p.wantAll("#menu button", "dataset.do", "delay delay delay")
	p.Screenshot("preempt")
	p.Click(`#menu button`)
	p.Until("#notice", "Thread 1 is preempted")
	p.Do(chromedp.Navigate(p.Origin + "?scenario=sync/atomic-increment&faults=crash+memory+at+0s#99"))
	p.Until("#fault-list", "outside the failure model")
}

func fitPhone(p *tab) {
	p.Do(chromedp.EmulateViewport(360, 740, chromedp.EmulateMobile))
	p.rest()
	if width := evaluate[int](p, `document.documentElement.scrollWidth`); width != 360 {
		p.T.Errorf("%d pixels wide, not 360", width)
	}
}
