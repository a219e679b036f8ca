package sim

import (
	"iter"
	"time"

	"weensydb/machine"
	"weensydb/trace"
)

// What programs and invariants may ask of a World. They change nothing of it.

// Nodes returns those of the scenario.
func (w *World) Nodes() []machine.NodeID { return w.scenario.Nodes }

// Now returns the time since the beginning.
func (w *World) Now() time.Duration { return w.now }

// Clock returns the time of a node's own clock.
func (w *World) Clock(id machine.NodeID) time.Duration { return w.clock(w.node(id)) }

func (w *World) clock(n *node) time.Duration {
	if w.stopped {
		return n.base
	}
	return n.base + time.Duration(float64(w.now)*n.rate)
}

// Core returns the core of a node, or nil if it is down. It must not be stepped.
func (w *World) Core(id machine.NodeID) machine.Machine { return w.node(id).core }

// Gone reports whether a node is down for good.
func (w *World) Gone(id machine.NodeID) bool {
	n := w.node(id)
	return n.core == nil && n.back == forever
}

// Healing reports whether a fault that has begun has yet to end, by the scenario's LastHeal: a node
// will restart or resume, a link will be restored, or a late message will arrive.
func (w *World) Healing() bool { return len(w.queue.heap) > 0 && w.queue.heap[0].at <= w.healed }

// Log returns what a node has persisted in all its lives.
func (w *World) Log(id machine.NodeID) [][]byte { return w.node(id).log }

// History returns what the programs were told so far, in order.
func (w *World) History() []Notice { return w.history }

// Messages goes through those that are on their way, in no order that means anything.
func (w *World) Messages() iter.Seq[*machine.Msg] {
	return func(yield func(*machine.Msg) bool) {
		for i := range w.queue.slots {
			if h := &w.queue.slots[i]; h.kind == deliver && !yield(h.message) {
				return
			}
		}
	}
}

// Script returns the faults of the run, as far as they are known.
func (w *World) Script() Script { return w.script }

// Tally returns what the run has cost so far.
func (w *World) Tally() Tally { return w.tally }

// record tells the recorder of an event, if there is one. n is nil for the world.
func (w *World) record(n *node, e trace.Event) {
	if w.recorder == nil {
		return
	}
	e.Time = w.now
	if n != nil {
		e.Node = n.id
	}
	w.recorder.Add(e)
}

// recordMessage is record for what happens to a message.
func (w *World) recordMessage(n *node, kind trace.Kind, m *machine.Msg) {
	if w.recorder != nil {
		w.record(n, trace.Event{Kind: kind, Message: w.message(m)})
	}
}

func (w *World) message(m *machine.Msg) *trace.Message {
	if m == nil {
		return nil
	}
	body := string(m.Body)
	if w.scenario.Describe != nil {
		body = w.scenario.Describe(m.Body)
	}
	return &trace.Message{ID: m.ID, From: m.From, To: m.To, Kind: m.Kind, Body: body}
}
