//go:build integration

package trace_test

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/testutil/browsertest"
)

// TestFigures checks the main fact of each figure of the course, and which nodes of a violation are red.
func TestFigures(t *testing.T) {
	p := &tab{browsertest.Start(t).Visit(t, serveLab(t), "", 960, 540)}
	p.view("contents", "Start the course")
	evaluate[int](p, `document.documentElement.style.opacity = 0`) // painting takes most of the time
	texts := func(place, selector string) string {
		evaluate[bool](p, fmt.Sprintf(`visit(%q), true`, "?lesson="+place))
		p.Wait(`(q => lesson?.id === q.get("lesson") && played.faults == q.get("faults"))(new URLSearchParams(location.search))`)
		return evaluate[string](p, fmt.Sprintf(`[...at("drawing").querySelectorAll(%q)]
			.filter(e => !e.closest(".reserve")).map(e => e.dataset.card ?? e.textContent).join("|")`, selector))
	}
	const segments = "The quic|k brown |fox jump|s over t|he lazy |dog"
	message := strings.ReplaceAll(segments, "|", "")
	for _, c := range []struct{ place, selector, want string }{
		{"broadcast#2", ".chip b, .tap.arrived", "FRAME|▲|▲|▲"},
		{"ethernet#1", ".collision", ""},
		{"ethernet#2", ".collision", "collision"},
		{"layers#6", ".packet mark, .packet > .link > .network > .transport > .application b", "03 to 09|data"},
		{"layers&faults=crash+router+after+row+10#end", ".packet b, .down", "router"},
		{"tcp#1", ".stream code, .present", message + "|"},
		{"tcp#2", "[data-card=client] code", message + "|" + segments},
		{"tcp#5", "[data-card=server] code", "The quic||fox jump||||The quic"},
		{"tcp#9", "[data-card=server] code", segments + "|" + message},
		{"tcp&faults=crash+server+after+row+15#end", "[data-card=server] .present, .down", "server"},
		{"subnets#5", ".card:has(> :first-child .field)", "A|B|C"},
		{"philosophers#5", ".placed", "philosopher1|held by|waits for|philosopher2|held by|waits for|philosopher3|held by|waits for"},
		{"raft-election#6", `[data-card="1"] .timer`, "timeout in 48 ms"}, // it is 100 ms, and node 1 campaigns at 148 ms
		{"raft#2", `.entry[data-index="5"], .client p`, "term 2x=2|term 2x=2|set x=1 stored|set x=2 no reply"},
		{"raft#6", `[data-card="3"] [data-index="7"]`, "term 3x=4"},
		{"lamport-clocks#4", ".stamp > b", "1|1|2|3|4|5"},
		{"physical-clocks#3", ".stamp.violates > b", "99ms|95ms"},
		{"byzantine#3", "[data-warning=violation]", "1"}, // not the commander
		{"two-generals#5", "[data-warning=violation]", "ben"},
		{"pbft#5", ".chip.arrived", "REPLY|REPLY"},
		{"silent-holder#3", `[data-card="1"] p, .clock`, "lease until 101 ms|65 ms"},
		{"silent-holder#4", `[data-card="1"] p, .clock`, "no lease|102 ms"},
		{"silent-holder&faults=crash+4+after+row+97#17", ".chip small", "fencing token 1 of epoch 2"},
		{"broken-ring#4", `.chip b, [data-card="1"] .field`, "TOKEN"},
		{"broken-ring&faults=crash+1+at+7ms%0Acrash+2+at+8ms#end", ".lease", "no lease|no lease|no lease"},
		{"token-ring#1", ".violates", ""},
		{"token-ring#3", "[data-warning=conflict]", "1"},
		{"token-ring#4", "[data-warning=violation]", "1|3"},
	} {
		if got := texts(c.place, c.selector); got != c.want {
			t.Errorf("%s: %s shows %q, want %q", c.place, c.selector, got, c.want)
		}
	}
	texts("broadcast#1", ".tap")
	p.Click(`.tap[data-message="2"]`)
	p.Wait(`!!document.querySelector(".tap.lost")`)
}
