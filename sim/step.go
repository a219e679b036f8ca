package sim

import (
	"slices"
	"time"

	"weensydb/machine"
	"weensydb/trace"
)

// start begins a life of a node: its core gets what is in the log.
func (w *World) start(n *node) {
	n.life++
	n.base = time.Duration(mix(w.seed, uint64(n.life-1)<<32|uint64(n.number)) % uint64(time.Hour)) // clocks begin anywhere
	n.core = w.scenario.New(n.id)
	if n.life > 1 {
		w.notify(n, Restarted{})
	}
	recovered := make([][]byte, len(n.log))
	for i, r := range n.log {
		recovered[i] = slices.Clone(r)
	}
	w.step(n, trace.Event{Kind: trace.Start}, machine.Event{Recovered: recovered})
}

// step gives a core an event, carries its effects out, and checks the invariants.
func (w *World) step(n *node, t trace.Event, e machine.Event) {
	w.tally.Steps++
	e.Now = w.clock(n)
	e.Rand = w.rand(n)
	var before machine.Machine
	if w.checked {
		before = n.core.Clone()
	}
	core := n.core
	effects := w.probe.step(core, e)
	if w.recorder != nil {
		t.Message, t.State = w.message(e.Msg), traceState(core)
		if e.Cmd != nil {
			t.Text = text(e.Cmd)
		}
		w.record(n, t)
	}
	w.carryOut(n, effects)
	if w.states != nil {
		w.count(n)
	}
	for _, i := range w.scenario.Invariants {
		if w.failure == nil && i.Step != nil {
			w.fail(i.Name, i.Step(before, core))
		}
		if w.failure == nil && i.Always != nil {
			w.fail(i.Name, i.Always(w))
		}
	}
}

// carryOut does what a core wants done, in order. The node may crash between any
// two effects.
func (w *World) carryOut(n *node, effects machine.Effects) {
	if w.crashes(n, onEvent, "") || !w.persist(n, effects.Persist) {
		return
	}
	for _, m := range effects.Send {
		w.send(n, m)
		if w.crashes(n, onSend, m.Kind) {
			return
		}
	}
	for _, t := range effects.Timers {
		w.set(n, t)
	}
	for _, what := range effects.Notify {
		if w.recorder != nil {
			w.record(n, trace.Event{Kind: trace.Notify, Text: text(what)})
		}
		w.notify(n, what)
		if w.crashes(n, onNotify, "") {
			return
		}
	}
}

// persist reports whether the node has survived it. The records of a step are
// synced together: if it crashes before that, only the first ones are there.
func (w *World) persist(n *node, records [][]byte) bool {
	if len(records) == 0 {
		return true
	}
	before := len(n.log)
	for _, r := range records {
		n.log = append(n.log, slices.Clone(r))
		if n.lying <= w.now {
			n.stable = len(n.log)
		}
		if w.crashes(n, onPersist, "") {
			w.labelCrash(n, n.log[min(before, len(n.log)):])
			return false
		}
	}
	w.tally.Syncs++
	if w.recorder != nil {
		w.record(n, trace.Event{Kind: trace.Persist, Text: w.scenario.recordsLabel(n.id, records)})
	}
	w.reachRow(n)
	return n.core != nil
}

// labelCrash names, in the row of a node's latest crash, the records that reached its log in the
// write that the crash interrupted. That write has no row of its own.
func (w *World) labelCrash(n *node, survivors [][]byte) {
	if w.recorder == nil {
		return
	}
	for i, e := range slices.Backward(w.recorder.Events) {
		if e.Kind == trace.Crash && e.Node == n.id {
			w.recorder.Events[i].Text = w.scenario.recordsLabel(n.id, survivors)
			return
		}
	}
}

// set sets a timer, or cancels it.
func (w *World) set(n *node, t machine.Timer) {
	i := slices.IndexFunc(n.timers, func(old timer) bool { return old.name == t.Name })
	if t.After < 0 {
		if i >= 0 {
			n.timers = slices.Delete(n.timers, i, i+1)
		}
		return
	}
	n.setting++
	if i < 0 {
		i, n.timers = len(n.timers), append(n.timers, timer{name: t.Name})
	}
	n.timers[i].number = n.setting
	h := w.queue.push(w.now + time.Duration(float64(t.After)/n.rate))
	h.kind, h.node, h.life, h.timer, h.number = expire, n.number, n.life, t.Name, n.setting
	h.after, h.step = t.After, w.tally.Steps
}

// expired takes a timer away, and reports whether it was still set.
func (n *node) expired(name string, number uint64) bool {
	i := slices.Index(n.timers, timer{name, number})
	if i < 0 {
		return false
	}
	n.timers = slices.Delete(n.timers, i, i+1)
	return true
}

// notify tells a program, which may ask for more.
func (w *World) notify(n *node, what any) {
	notice := Notice{w.now, n.id, what}
	w.history = append(w.history, notice)
	if w.scenario.React != nil && what != any(Crashed{}) {
		for _, c := range w.scenario.React(w, notice) {
			w.ask(c, &notice)
		}
	}
}
