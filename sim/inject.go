package sim

import (
	"strings"
	"time"

	"weensydb/trace"
)

// occurrence is what a fault waits for: the count-th message of a kind on a link,
// or the count-th effect of a node.
type occurrence struct {
	from, to, what string
	count          int
}

// expect lets the fault with this number in the script happen in its time.
func (w *World) expect(number int) {
	switch f := w.script[number]; {
	case f.What != "":
		o := occurrence{f.From, f.To, f.What, f.Count}
		if f.countsSteps() {
			o.what = onEvent.String()
		}
		w.due[o] = append(w.due[o], number)
	case f.Row > 0:
		w.expectRow(number)
	case f.Do == Drift:
		w.markOnset(number)
		w.node(f.node()).rate = 1 + f.Drift/100
	default:
		h := w.queue.push(f.At)
		h.kind, h.fault = begin, int32(number)
	}
}

// begin lets a fault begin that has a time.
func (w *World) begin(number int) {
	w.markOnset(number)
	f := w.script[number]
	until := forever
	if f.For > 0 {
		until = w.now + f.For
		w.heals(until)
		w.awaits(until)
		h := w.queue.put(until, 0) // before all that has waited for it
		h.kind, h.fault = heal, int32(number)
	}
	switch f.Do {
	case Cut, Clog:
		w.sever(f, until)
		w.record(nil, trace.Event{Kind: trace.Cut, Text: f.String()})
	case Crash:
		if f.For == 0 {
			w.heals(w.now) // the other nodes need time to recover from it
		}
		w.crash(w.node(f.node()), until)
	case Pause:
		n := w.node(f.node())
		n.paused = max(n.paused, until)
		w.record(n, trace.Event{Kind: trace.Pause})
	case Lie:
		n := w.node(f.node())
		n.lying = max(n.lying, until)
	}
}

// heals notes the time at which a fault ends; see Scenario.LastHeal.
func (w *World) heals(at time.Duration) {
	if at <= w.template.LastHeal {
		w.overtime = max(w.overtime, at-w.scenario.calm())
	}
}

// awaits notes the time of the event that ends a fault; see Healing.
func (w *World) awaits(at time.Duration) {
	if at <= w.template.LastHeal {
		w.healed = max(w.healed, at)
	}
}

// heal ends a fault, if another one of its kind does not go on.
func (w *World) heal(number int) {
	switch f := w.script[number]; f.Do {
	case Cut, Clog:
		w.record(nil, trace.Event{Kind: trace.Heal, Text: f.String()})
	case Crash:
		if n := w.node(f.node()); n.core == nil && n.back <= w.now {
			w.start(n)
		}
	case Pause:
		if n := w.node(f.node()); n.paused == w.now {
			w.record(n, trace.Event{Kind: trace.Resume})
		}
	}
}

// sever cuts or clogs links.
func (w *World) sever(f Fault, until time.Duration) {
	for i := range w.links {
		from, to := string(w.nodes[i/len(w.nodes)].id), string(w.nodes[i%len(w.nodes)].id)
		if !f.severs(from, to) {
			continue
		}
		if l := &w.links[i]; f.Do == Cut {
			l.cut = max(l.cut, until)
		} else {
			l.clogged = max(l.clogged, until)
		}
	}
}

// severs reports whether a Cut or Clog applies to a link.
func (f Fault) severs(from, to string) bool {
	return from != to && (among(from, f.From) && among(to, f.To) || f.Both && among(from, f.To) && among(to, f.From))
}

// among reports whether a name is in a list of a Script.
func among(name, list string) bool {
	for one := range strings.SplitSeq(list, ",") {
		if one == name || one == "*" {
			return true
		}
	}
	return false
}

// crashes counts an effect, and reports whether the node crashes after it. kind is
// that of a message.
func (w *World) crashes(n *node, e effect, kind string) bool {
	n.done[e]++
	if w.chance != nil {
		if f, ok := w.chance.crash(w.now, n.number); ok {
			f.From, f.What, f.Count = string(n.id), e.String(), n.done[e]
			w.script = append(w.script, f)
			w.begin(len(w.script) - 1)
		}
	} else if len(w.due) > 0 {
		w.strike(n, e.String(), n.done[e])
		if kind != "" {
			w.strike(n, "send "+kind, w.sent(n, kind))
		}
	}
	w.reachRow(n)
	return n.core == nil
}

// strike lets the faults begin that wait for the count-th effect of a node.
func (w *World) strike(n *node, what string, count int) {
	for _, number := range w.due[occurrence{string(n.id), "", what, count}] {
		w.begin(number)
	}
}

// crash ends a node's life, with its program and all that was not synced.
func (w *World) crash(n *node, until time.Duration) {
	if n.core == nil {
		n.back = max(n.back, until)
		return
	}
	n.log = n.log[:n.stable]
	n.core, n.state, n.back, n.paused, n.timers = nil, 0, until, 0, n.timers[:0]
	w.record(n, trace.Event{Kind: trace.Crash})
	w.notify(n, Crashed{})
}
