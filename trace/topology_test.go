//go:build integration

package trace_test

import (
	"fmt"
	"testing"
)

// wantAll checks a property of all elements that match a selector.
func (p *tab) wantAll(selector, property, want string) {
	p.T.Helper()
	p.wantValue(fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => e.%s).join(" ")`, selector, property), want)
}

// wantVisible checks that a row in the diagram has a body that matches a pattern before it is cut off.
func (p *tab) wantVisible(pattern string) {
	p.T.Helper()
	if !evaluate[bool](p, fmt.Sprintf(`(rows => rows.length > 0 && rows.every(small => {
		const range = new Range(), match = /%[1]s/.exec(small.textContent);
		range.setStart(small.firstChild, 0);
		range.setEnd(small.firstChild, match.index + match[0].length);
		return range.getBoundingClientRect().right <= small.parentNode.getBoundingClientRect().right + 1;
	}))([...document.querySelectorAll("#window small")].filter(small => /%[1]s/.test(small.textContent)))`, pattern)) {
		p.T.Errorf("%s is missing from the rows or is cut off", pattern)
	}
}

func testTopology(t *testing.T, b browser) {
	const chain = `["client","switch"] ["switch","router"] ["router","server"]`
	p := b.openLab(t, "?scenario=network/set-and-get&faults=cut+client<->server+at+0s#40")
	p.wantAll("#network [data-link]", "dataset.link", chain)
	p.wantVisible(`seq \d+ ack \d+`)
	p.want("#fault-list", "no such link")
	p.Click(`#network [data-node="client"]`)
	p.Click(`#menu [data-do="cut"]`)
	p.Until("#command", "client<->*")
	p.wantAll("#network [data-link]", "dataset.link", chain)
	p.wantAll("#network .cut", "dataset.link", `["client","switch"]`)

	p.enter("#scenario", `"network/slow-start"`)
	p.Until("#command", "slow-start")
	p.Click(`#network [data-link='["client","server"]']`)
	p.wantAll("#menu button", "textContent", "Cut only server → client")
}

func testLies(t *testing.T, b browser) {
	p := b.openLab(t, "?scenario=pbft/lying-primary#18")
	p.wantVisible("lie for 3")
	p.wantAll("#names .faulty", "textContent", "1*")
	p.wantAll("#network .faulty, article:has(.faulty)", "dataset.node", "1 1")
	p.enter("#scenario", `"byzantine/seven-generals"`)
	p.Until("#command", "seven-generals")
	evaluate[bool](p, "go(130), true")
	p.wantVisible(`path c:\d:\d`)
}
