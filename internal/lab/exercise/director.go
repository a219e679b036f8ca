package exercise

import (
	"slices"
	"time"

	"weensydb/machine"
	"weensydb/sim"
)

const (
	latency = ms                    // of a message that meets no fault
	instant = 10 * time.Microsecond // between two actions of a director

	longestTimeout = 60 * ms // a little more than the tasks recommend
)

// A director writes the script of a run step by step. It replays the script so far, observes what
// the solution does next, and aims the next fault at that. A directed schedule therefore does not
// depend on the solution's timeouts or message names.
type director struct {
	run   *run
	scene sim.Scenario // the run's, without invariants and with observed nodes
	world *sim.World

	now     time.Duration // the run is fixed up to this time, inclusive
	sent    []sending     // up to now
	steps   []step        // up to now
	aborted bool          // the program has failed, which the run itself will show

	// Of the current replay:
	lose  func(route) bool
	until func() bool
}

// A route is a kind of message on a link.
type route struct {
	from, to machine.NodeID
	name     string
}

// A sending is a message that a node has sent.
type sending struct {
	route
	count    int // on its route, from 1
	time     time.Duration
	lost     bool
	repeated bool
}

// A step is an event to which a node has reacted with a record, a message or a notice.
type step struct {
	node    machine.NodeID
	notices []signal
}

func newDirector(r *run) *director {
	d := &director{run: r, scene: r.Scenario, now: -instant}
	r.script = sim.Script{}
	d.scene.Invariants = nil
	d.scene.New = func(id machine.NodeID) machine.Machine { return observed{r.New(id).(*node), d} }
	d.scene.Done = func(*sim.World) bool { return d.aborted }
	d.world = sim.NewWorld(&d.scene)
	return d
}

func nothing(route) bool { return false }

// advance fixes the run up to a time. The messages sent by then are lost if lose says so.
func (d *director) advance(to time.Duration, lose func(route) bool) {
	d.advanceUntil(to, lose, func() bool { return false })
}

// advanceUntil is like advance, but stops at the time of a step after which until is true.
func (d *director) advanceUntil(to time.Duration, lose func(route) bool, until func() bool) {
	if to <= d.now || until() {
		return
	}
	d.lose, d.until = lose, until
	d.scene.Commands = d.run.Commands
	d.endAt(to)
	d.world.Replay(d.run.seed, d.run.script, nil)
	d.now = d.scene.End.Truncate(instant)
}

// advanceSteps advances until a node has taken a number of steps, or has stopped taking any. Faults
// must end at Calm, so it does not advance beyond that.
func (d *director) advanceSteps(id machine.NodeID, count int, lose func(route) bool) {
	for range count {
		seen := len(d.steps)
		d.advanceUntil(min(d.now+longestTimeout, d.run.Calm-ms), lose, func() bool {
			return slices.ContainsFunc(d.steps[seen:], func(s step) bool { return s.node == id })
		})
	}
}

// timeAfter returns the time to which try advances, and undoes it. try must not deliver messages.
func (d *director) timeAfter(try func()) time.Duration {
	before, script := *d, d.run.script
	try()
	after := d.now
	*d, d.run.script = before, script
	return after
}

// hasNotified reports whether a node has given a notice by now.
func (d *director) hasNotified(id machine.NodeID, name string) bool {
	return slices.ContainsFunc(d.steps, func(s step) bool {
		return s.node == id && slices.ContainsFunc(s.notices, func(n signal) bool { return n.Name == name })
	})
}

// latestOn returns the index in sent of the latest message on a route, or -1.
func (d *director) latestOn(r route) int {
	for i := len(d.sent) - 1; i >= 0; i-- {
		if d.sent[i].route == r {
			return i
		}
	}
	return -1
}

func (d *director) endAt(t time.Duration) { d.scene.End = t + 1 } // an End of 0 means the default

// deliver makes a message arrive at the returned time, which is as soon as possible after now. If it
// has arrived before, it is duplicated. The simulator allows one duplicate, so ok may be false.
func (d *director) deliver(m *sending) (arrival time.Duration, ok bool) {
	arrival = max(d.now+instant, m.time+latency)
	delay := arrival - m.time - latency
	switch {
	case m.lost:
		m.lost = false
		loss := m.fault(sim.Lose, 0)
		d.run.script = slices.DeleteFunc(d.run.script, func(f sim.Fault) bool { return f == loss })
		if delay > 0 {
			d.run.script = append(d.run.script, m.fault(sim.Delay, delay))
		}
	case !m.repeated:
		m.repeated = true
		d.run.script = append(d.run.script, m.fault(sim.Repeat, delay))
	default:
		return 0, false
	}
	return arrival, true
}

// deliverAll delivers every message that has been sent on a link.
func (d *director) deliverAll(from, to machine.NodeID) {
	for i := range d.sent {
		if m := &d.sent[i]; m.from == from && m.to == to {
			d.deliver(m)
		}
	}
}

func (m *sending) fault(do sim.Verb, by time.Duration) sim.Fault {
	return sim.Fault{Do: do, From: string(m.from), To: string(m.to), What: m.name, Count: m.count, For: by}
}

// crash stops a node just after now, and returns the time of its restart.
func (d *director) crash(id machine.NodeID, downtime time.Duration) time.Duration {
	at := d.now + instant
	d.run.script = append(d.run.script, sim.Fault{Do: sim.Crash, From: string(id), At: at, For: downtime})
	return at + downtime
}

// An observed node shows its steps to a director.
type observed struct {
	*node
	director *director
}

func (o observed) Step(e machine.Event) machine.Effects {
	d, out := o.director, o.node.Step(e)
	now, tally := d.world.Now(), d.world.Tally()
	if o.solution.isRunTooLarge(tally.Steps) || o.problem != nil || max(tally.Steps, len(d.sent)) > maxSteps {
		d.aborted = true
	}
	if now <= d.now || d.aborted {
		return out
	}
	if len(out.Persist)+len(out.Send)+len(out.Notify) > 0 {
		d.steps = append(d.steps, step{o.id, o.Notify})
	}
	// The simulator cannot take a fault during a run, so a lost message is withheld from it.
	out.Send = slices.DeleteFunc(slices.Clone(out.Send), func(m machine.Msg) bool {
		return d.observe(route{o.id, m.To, m.Kind}, now)
	})
	if d.until() {
		d.endAt(now)
	}
	return out
}

// observe notes a new message, and reports whether it is lost.
func (d *director) observe(r route, now time.Duration) (lost bool) {
	m := sending{route: r, count: 1, time: now, lost: d.lose(r)}
	if i := d.latestOn(r); i >= 0 {
		m.count += d.sent[i].count
	}
	d.sent = append(d.sent, m)
	if m.lost {
		d.run.script = append(d.run.script, m.fault(sim.Lose, 0))
	}
	return m.lost
}
