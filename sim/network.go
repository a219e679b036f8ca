package sim

import (
	"slices"
	"time"

	"weensydb/machine"
	"weensydb/trace"
)

// link is what goes from one node to another.
type link struct {
	sent    []sending     // by kind
	cut     time.Duration // until then all is lost
	clogged time.Duration // until then all is held back
	last    time.Duration // when the last message arrives
}

// sending counts the messages of a kind.
type sending struct {
	kind  string
	count int
}

// count returns how many messages of this kind there were, with this one.
func (l *link) count(kind string) int {
	for i := range l.sent {
		if l.sent[i].kind == kind {
			l.sent[i].count++
			return l.sent[i].count
		}
	}
	l.sent = append(l.sent, sending{kind, 1})
	return 1
}

// sent returns how many messages of this kind a node has sent.
func (w *World) sent(n *node, kind string) (count int) {
	for i := range w.nodes {
		for _, s := range w.link(n, i).sent {
			if s.kind == kind {
				count += s.count
			}
		}
	}
	return count
}

func (w *World) link(from *node, to int) *link { return &w.links[int(from.number)*len(w.nodes)+to] }

// send lets a message leave, and the faults have their way with it.
func (w *World) send(n *node, m machine.Msg) {
	to := w.index(m.To)
	l := w.link(n, to)
	w.tally.Messages++
	m.ID, m.From = uint64(w.tally.Messages), n.id
	w.recordMessage(n, trace.Send, &m)
	count := l.count(m.Kind)
	copies := [2]time.Duration{0, -1} // how late they are; negative: there is none
	for _, number := range w.befall(n, m, count) {
		w.markOnset(number)
		switch f := &w.script[number]; f.Do {
		case Lose:
			copies[0] = -1
		case Delay:
			if copies[0] >= 0 { // what is lost stays so
				copies[0] += f.For
			}
		case Repeat:
			copies[1] = f.For
		}
	}
	if l.cut > w.now {
		copies = [2]time.Duration{-1, -1}
	}
	if copies[0] < 0 && copies[1] < 0 {
		w.recordMessage(nil, trace.Lose, &m)
		return
	}
	m.Body = slices.Clone(m.Body) // as bytes leave a real node
	for _, late := range copies {
		if late >= 0 {
			w.deliver(l, to, &m, late)
		}
	}
}

func (w *World) deliver(l *link, to int, m *machine.Msg, late time.Duration) {
	at := max(w.now, l.clogged) + w.scenario.latency() + late
	if late > 0 {
		w.heals(w.now + late)
		w.awaits(at)
	}
	if w.scenario.Faults.Ordered {
		at = max(at, l.last)
		l.last = at
	}
	h := w.queue.push(at)
	h.kind, h.node, h.message = deliver, int32(to), m
}

// befall returns the numbers of the faults that a message meets.
func (w *World) befall(n *node, m machine.Msg, count int) []int {
	if w.chance == nil {
		if len(w.due) == 0 {
			return nil
		}
		return w.due[occurrence{string(n.id), string(m.To), m.Kind, count}]
	}
	w.met = w.met[:0]
	for _, f := range w.chance.message(w.now) {
		f.From, f.To, f.What, f.Count = string(n.id), string(m.To), m.Kind, count
		w.met, w.script = append(w.met, len(w.script)), append(w.script, f)
	}
	return w.met
}
