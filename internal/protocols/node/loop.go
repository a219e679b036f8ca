package node

import (
	"math/rand/v2"
	"time"

	"weensydb/machine"
)

// A loop is what one goroutine has for itself: the machine and all that it touches. Others
// have it call functions: Node.call.
type loop struct {
	machine machine.Machine
	journal *journal
	timers  *timers
	inboxes map[machine.NodeID]inbox
}

// An inbox is the receiving end of a link.
type inbox struct {
	life uint64 // of the peer
	last uint64 // message that was taken from it
}

func (n *Node) run(first machine.Event) {
	defer n.timers.clock.Stop()
	for n.step(first); n.alive.Err() == nil; {
		select {
		case f := <-n.calls:
			f()
		case <-n.timers.clock.C:
			if name, ok := n.timers.take(); ok {
				n.step(machine.Event{Timer: name})
			}
		case <-n.journal.failed():
			n.end(n.journal.log.Err())
		case <-n.alive.Done():
		}
	}
}

// step gives the machine an event, and carries out its effects in their order. If the disk
// refuses, the node ends: nobody hears of what is not durable.
func (n *Node) step(e machine.Event) {
	if n.alive.Err() != nil {
		return
	}
	e.Now, e.Rand = time.Since(epoch), rand.Uint64()
	effects := n.machine.Step(e)
	if err := n.journal.persist(effects.Persist, n.machine); err != nil {
		n.end(err)
		return
	}
	for _, m := range effects.Send {
		n.send(m)
	}
	for _, t := range effects.Timers {
		n.timers.set(t)
	}
	for _, notice := range effects.Notify {
		if n.config.Notify != nil {
			n.config.Notify(notice)
		}
	}
}

// send puts a message into the outbox of its receiver. If too much waits there, that is away,
// and the message is lost (L5).
func (n *Node) send(m machine.Msg) {
	l := n.links[m.To]
	if l == nil || len(m.Body) > MaxBody || len(m.Kind) > maxWord {
		n.config.Logger.Error("dropped a message that cannot be sent", "to", string(m.To), "kind", m.Kind, "bytes", len(m.Body))
		return
	}
	m.From, m.ID = n.config.ID, rand.Uint64()>>11 // what a float64 can hold: people look at it with JavaScript
	l.put(m, n.config.Coalesce)
}

// receive gives the machine the message of a frame, if it is the next of its sender, and
// returns the acknowledgement of all that was taken.
func (n *Node) receive(f *frame) frame {
	in := n.inboxes[f.from.id]
	if f.from.life > in.life {
		in = inbox{life: f.from.life}
	}
	next := f.from.life == in.life && f.number == in.last+1
	if f.kind == message && f.to.life == n.life && next {
		n.step(machine.Event{Msg: &f.msg})
		in.last = f.number
	}
	n.inboxes[f.from.id] = in
	return frame{kind: acknowledge, to: party{f.from.id, in.life}, number: in.last}
}
