package readable

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"weensydb/machine"
	"weensydb/trace"
)

// An exchange is the unit of hiding: a periodic timer, or a message that it sends together with
// everything that follows from that message. No arrow is therefore shown without its cause or its reply.
type exchange struct {
	timer   *exchange // that sent the message; nil for a timer
	matters bool      // if a timer matters, so do all its messages
	needed  bool      // a timer of which some message matters
}

func (x *exchange) keep() {
	if x.matters = true; x.timer != nil {
		x.timer.needed = true
	}
}

func (x *exchange) idle() bool {
	return !x.matters && !x.needed && (x.timer == nil || !x.timer.matters)
}

// markIdle marks the exchanges that only repeat earlier messages, and in which no node changes its
// state, syncs, reports, crashes or violates an invariant.
func (s style) markIdle(events []trace.Event) {
	if s.periodic == nil {
		return
	}
	var (
		always    = &exchange{matters: true}
		step      = always // the exchange of the latest step
		stepping  machine.NodeID
		byEvent   = make([]*exchange, len(events))
		byMessage = map[uint64]*exchange{}
		states    = map[machine.NodeID]string{}
		sent      = history{style: s, fates: fates(events), changes: map[machine.NodeID]int{}, repeats: map[repeatKey]repeat{}}
	)
	for i, e := range events {
		x := always
		switch e.Kind {
		case trace.Start, trace.Command, trace.Timer:
			if e.Kind == trace.Timer && slices.Contains(s.periodic, e.Text) {
				x = &exchange{}
			}
			step, stepping = x, e.Node
		case trace.Send:
			if x = step; step.timer == nil {
				x = &exchange{timer: step}
			}
			if byMessage[e.Message.ID] = x; !sent.add(e.Message) {
				x.keep()
			}
		case trace.Receive:
			x = byMessage[e.Message.ID]
			step, stepping = x, e.Node
		case trace.Lose:
			x = byMessage[e.Message.ID]
		case trace.Persist, trace.Notify, trace.Violation, trace.Blocked:
			step.keep()
		case trace.Crash:
			if e.Node == stepping && e.Time == events[i-1].Time { // perhaps in the middle of the step
				step.keep()
			}
		}
		if state, ok := e.State.(json.RawMessage); ok {
			if now := s.essence(state); now != states[e.Node] {
				states[e.Node] = now
				sent.changes[e.Node]++
				x.keep()
			}
		}
		byEvent[i] = x
	}
	for i, x := range byEvent {
		events[i].Idle = x.idle()
	}
}

// essence returns a state without its volatile fields.
func (s style) essence(state json.RawMessage) string {
	var fields map[string]json.RawMessage
	if s.volatile != nil && json.Unmarshal(state, &fields) == nil {
		for _, name := range s.volatile {
			delete(fields, name)
		}
		state, _ = json.Marshal(fields) // they were just parsed
	}
	return string(state)
}

// A history recognizes repeated messages.
type history struct {
	style
	fates   map[uint64]string
	changes map[machine.NodeID]int // how often each node's state has changed
	repeats map[repeatKey]repeat
}

type repeatKey struct {
	trace.Message     // without its ID
	changes       int // of the sender
}

type repeat struct {
	count int
	fate  string // of the latest
}

// add records a message, and reports whether it is routine. These are not: the first heartbeat on a
// link, the first retry in each state of the sender, and a message that is lost, delayed or
// delivered when the one before it was not.
func (h history) add(m *trace.Message) (routine bool) {
	key, shown := repeatKey{Message: trace.Message{From: m.From, To: m.To, Kind: m.Kind}}, 1
	if !slices.Contains(h.heartbeats, m.Kind) {
		key.Body, key.changes, shown = m.Body, h.changes[m.From], 2
	}
	before, fate := h.repeats[key], h.fates[m.ID]
	h.repeats[key] = repeat{before.count + 1, fate}
	return !h.opaque && before.count >= shown && (fate == before.fate || fate == "")
}

// fates describes what became of each message, and how long that took. One that is still in
// flight has no entry.
func fates(events []trace.Event) map[uint64]string {
	all, sentAt := map[uint64]string{}, map[uint64]time.Duration{}
	for _, e := range events {
		switch e.Kind {
		case trace.Send:
			sentAt[e.Message.ID] = e.Time
		case trace.Receive, trace.Lose:
			all[e.Message.ID] += fmt.Sprint(e.Kind, e.Time-sentAt[e.Message.ID])
		}
	}
	return all
}
