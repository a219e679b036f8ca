//go:build integration

package trace_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"weensydb/trace"
)

// screen is what the page shows.
type screen struct {
	Event string // "Row 3 of 40"
	What  string // "1 sends REQUEST to 2"
	Badge string // red or green
	Row   int    // the one that is marked,
	Seen  bool   // and whether it is in view, whole
	Nodes map[string]card
	Sent  map[string][2]int // by kind of message: so far, in all
}

type card struct {
	Standing string // up, down or paused
	Fields   map[string]string
	Changed  []string
}

// readScreen is a function of JavaScript that returns a screen.
const readScreen = `(() => {
	const text = (at, selector) => at.querySelector(selector).textContent;
	const all = (at, selector) => [...at.querySelectorAll(selector)];
	const row = document.querySelector("li[aria-current]"), place = row.getBoundingClientRect();
	return {
		Event: text(document, "#event-title"), What: text(document, "#what").trim(),
		Badge: document.querySelector("#badge").className, Row: +row.dataset.seq,
		Seen: place.top >= document.querySelector("#names").getBoundingClientRect().bottom - 1 &&
			place.bottom <= document.querySelector("#diagram").getBoundingClientRect().bottom + 1,
		Nodes: Object.fromEntries(all(document, "article").map(a => [a.dataset.node, {
			Standing: text(a, "small"),
			Fields: Object.fromEntries(all(a, "dt").map(dt => [dt.textContent, dt.nextSibling.textContent])),
			Changed: all(a, "mark").map(mark => mark.parentNode.previousSibling.textContent),
		}])),
		Sent: Object.fromEntries(all(document, "#messages tr").map(tr => [text(tr, "th"), all(tr, "td").map(td => +td.textContent)])),
	};
})`

// expected is what the page has to show at event n, counted anew from the start.
func expected(t trace.Trace, n int) screen {
	e := t.Events[n-1]
	s := screen{
		Event: fmt.Sprintf("Row %d of %d", n, len(t.Events)), What: strings.TrimSpace(string(e.Node) + " " + e.String()),
		Badge: "green", Row: n, Seen: true, Nodes: map[string]card{}, Sent: map[string][2]int{"total": {}},
	}
	for _, node := range t.Nodes {
		s.Nodes[string(node)] = card{"up", map[string]string{}, []string{}}
	}
	for i, e := range t.Events {
		if e.Kind == trace.Send {
			for _, kind := range []string{e.Message.Kind, "total"} {
				count := s.Sent[kind]
				count[1]++
				if i < n {
					count[0]++
				}
				s.Sent[kind] = count
			}
		}
		if i >= n {
			continue
		}
		if e.Kind == trace.Violation {
			s.Badge = "red"
		}
		if e.Node != "" {
			s.Nodes[string(e.Node)] = s.Nodes[string(e.Node)].after(e, i == n-1)
		}
	}
	return s
}

// after returns the card as it is after an event, with the changes of the last one.
func (c card) after(e trace.Event, last bool) card {
	switch e.Kind {
	case trace.Crash:
		c.Standing = "down"
	case trace.Pause:
		c.Standing = "paused"
	case trace.Start, trace.Resume:
		c.Standing = "up"
	}
	if e.State == nil {
		return c
	}
	text := e.State.(json.RawMessage)
	var values map[string]json.RawMessage
	if err := json.Unmarshal(text, &values); err != nil {
		panic(err)
	}
	before := c.Fields
	c.Fields = map[string]string{}
	for _, name := range []string{"state", "asked", "waiting", "deferred"} { // as they are in a state
		value, ok := values[name]
		if !ok {
			continue
		}
		c.Fields[name] = string(value)
		var text string
		var several []string
		if json.Unmarshal(value, &text) == nil {
			c.Fields[name] = text
		} else if json.Unmarshal(value, &several) == nil {
			c.Fields[name] = strings.Join(several, ", ")
		}
		if last && c.Fields[name] != before[name] {
			c.Changed = append(c.Changed, name)
		}
	}
	return c
}

// check compares the page with a run, at event n.
func check(p *tab, run trace.Trace, n int) error {
	p.T.Helper()
	return compare(evaluate[screen](p, readScreen+"()"), run, n)
}

// walk compares the page with a run at every event from its first one, or from its
// last, where the page is now, to the other end. key makes a step.
func walk(p *tab, run trace.Trace, key string) error {
	p.T.Helper()
	screens := evaluate[[]screen](p, fmt.Sprintf(`Array.from({length: %d}, () => {
		const screen = %s();
		document.body.dispatchEvent(new KeyboardEvent("keydown", {key: %q, bubbles: true}));
		return screen;
	})`, len(run.Events), readScreen, key))
	if screens[0].Row > 1 {
		slices.Reverse(screens)
	}
	for i, s := range screens {
		if err := compare(s, run, i+1); err != nil {
			return err
		}
	}
	return nil
}

func compare(got screen, run trace.Trace, n int) error {
	if want := expected(run, n); !reflect.DeepEqual(got, want) {
		return fmt.Errorf("event %d: the page shows\n%+v, want\n%+v", n, got, want)
	}
	return nil
}
