//go:build integration

package trace_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/lab"
	"weensydb/internal/lab/readable"
	"weensydb/trace"
)

// readableRun returns the run of a scenario as the command lab run shows it.
func readableRun(t *testing.T, name string) trace.Trace {
	t.Helper()
	s, err := lab.Find(name)
	if err != nil {
		t.Fatal(err)
	}
	faults, err := s.World.Parse(s.Faults)
	if err != nil {
		t.Fatal(err)
	}
	run, _ := s.World.Trace(1, faults)
	return readable.Trace(s.Protocol.Name, run)
}

// wantValue checks the value of an expression of JavaScript, as a string.
func (p *tab) wantValue(expression, want string) {
	p.T.Helper()
	if got := evaluate[string](p, "String("+expression+")"); got != want {
		p.T.Errorf("%s is %q, want %q", expression, got, want)
	}
}

// selectFirst selects the first event e for which a condition holds.
func (p *tab) selectFirst(condition string) {
	p.T.Helper()
	evaluate[bool](p, `go(events.find(e => `+condition+`).seq), true`)
}

// gridRow reads a node's role, term and log. ? follows an uncommitted entry, and / precedes an overwritten term.
func gridRow(node string) string {
	return fmt.Sprintf(`(row => [...[...row.querySelector("span").childNodes].map(n => n.textContent), [...row.querySelectorAll(".entry")].map(td =>
		[...td.childNodes].map(n => n.textContent).join("/") + (td.matches(".committed") ? "" : "?")).join(" ")])(document.querySelector('[data-replica="%s"]'))`, node)
}

const markedLeaders = `[...document.querySelectorAll("#names [data-role=leader]")].map(b => b.textContent)`

func testRaft(t *testing.T, b browser) {
	const name = "raft/conflicting-logs"
	run := readableRun(t, name)
	for page, open := range map[string]func(*testing.T) *tab{
		"saved": func(t *testing.T) *tab { return b.show(t, run, 1360, 860) },
		"live":  func(t *testing.T) *tab { return b.openLab(t, "?scenario="+name) },
	} {
		t.Run(page, func(t *testing.T) {
			p := open(t)
			checkGrid(p, page)
			checkIdle(p, run)
			p.Screenshot("raft-" + page + "-all-events")
		})
	}
	t.Run("two leaders on a phone", func(t *testing.T) {
		p := b.show(t, readableRun(t, "raft/deposed-leader"), 360, 1100)
		p.selectFirst(`e.state?.state === "LEADER" && e.state.term === 3`)
		p.wantValue(markedLeaders, "1")
		p.wantValue(gridRow("3"), "stale leader,term 2,1 2 2 2 2?")
		p.wantValue(`document.documentElement.scrollWidth`, "360")
		p.Screenshot("raft-phone")
	})
}

func checkGrid(p *tab, page string) {
	p.wantValue(markedLeaders, "")
	p.selectFirst(`e.kind === "heal"`)
	p.wantValue(markedLeaders, "1")
	p.wantValue(gridRow("1"), "leader,term 3,1 2 2 2 3 3 3")
	p.wantValue(`new Set([...document.querySelectorAll("td.committed")].map(td => getComputedStyle(td).backgroundColor)).size`, "3")
	p.Screenshot("raft-" + page + "-conflict")

	p.selectFirst(`e.node === "3" && e.state?.["log terms"][4] === 3`)
	p.wantValue(gridRow("3"), "follower,term 3,1 2 2 2 3/2? 3/2? 3? 3?")
	p.Screenshot("raft-" + page + "-overwritten")
	p.wantValue(`(at("raft-back").click(), `+gridRow("3")+`)`, "follower,term 3,1 2 2 2 2? 2?")
	p.wantValue(`(at("raft-next").click(), `+gridRow("3")+`)`, "follower,term 3,1 2 2 2 3/2? 3/2? 3? 3?")

	p.selectFirst(`e.text === "set x=2: received"`)
	p.wantValue(markedLeaders, "3")
	p.wantValue(gridRow("3"), "leader,term 2,1 2 2 2 2?")
}

// checkIdle steps over the first idle events, and then into them.
func checkIdle(p *tab, run trace.Trace) {
	isIdle := func(e trace.Event) bool { return e.Idle }
	before, rows := slices.IndexFunc(run.Events, isIdle), slices.DeleteFunc(slices.Clone(run.Events), isIdle)
	count := fmt.Sprintf("%d of %d events", len(run.Events)-len(rows), len(run.Events))
	step := fmt.Sprintf(`(go(%d), at("forward").click(), document.querySelector("#window li[aria-current]").dataset.seq)`, before)
	p.wantValue(`at("idle-count").textContent`, count+" hidden")
	p.wantValue(step, fmt.Sprint(rows[before].Seq))
	p.Click("#show-idle")
	p.Wait(`at("show-idle").checked`)
	p.wantValue(`at("idle-count").textContent`, count)
	p.wantValue(step, fmt.Sprint(before+1))
}

// testForeign checks that the page interprets nothing of a student's state, and adds no clock to it.
func testForeign(t *testing.T, b browser) {
	p := b.show(t, foreign(), 1200, 800)
	p.wantValue(`[...document.querySelectorAll("#nodes :is(dt, dd)")].map(e => e.textContent).join(" ")`,
		"my_clock 41 time 5000000 since 7000000 unsure true sent 3 state LEADER terms 1 lockOrder a")
	p.wantValue(`[at("raft").hidden, at("lock-order").hidden, !at("idle"), document.querySelectorAll("#window li").length]`, "true,true,true,16")
	if text := evaluate[string](p, `document.body.innerText`); strings.Count(text, "clock") != 1 {
		t.Errorf("the page shows another clock:\n%s", text)
	}
}
