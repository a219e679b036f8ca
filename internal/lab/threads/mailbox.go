package threads

import (
	"fmt"
	"slices"
)

// Invariants of the mailboxes.
const (
	deliveredWhole   = "a message is delivered whole"
	deliveredOnce    = "a message has one receiver"
	deliveredInOrder = "a sender's messages arrive in order"
	ownReply         = "a client gets its own reply"
)

// message has two words, so copying it is not atomic. Neither is ever 0.
type message struct{ from, body int }

// mailbox is a message queue with a slot for every message of the run, so it is never full.
type mailbox struct {
	mutex      Mutex // guards the variables
	notEmpty   Cond
	head, tail Var   // the next slots to receive from and to send to
	from, body []Var // by slot
}

func (p *Program) newMailbox(name string, slots int) *mailbox {
	b := &mailbox{mutex: p.newMutex(name), head: p.newVar(name+" head", 0), tail: p.newVar(name+" tail", 0)}
	b.notEmpty = p.newCond(name+" arrival", b.mutex)
	for i := range slots {
		b.from = append(b.from, p.newVar(fmt.Sprintf("%s[%d] from", name, i), 0))
		b.body = append(b.body, p.newVar(fmt.Sprintf("%s[%d] body", name, i), 0))
	}
	return b
}

// send never waits for a receiver. It wakes one, if any is asleep.
func (b *mailbox) send(t *Thread, body int) {
	t.Lock(b.mutex)
	slot := t.Add(b.tail, 1) - 1
	t.Store(b.from[slot], t.ID)
	t.Store(b.body[slot], body)
	t.Signal(b.notEmpty)
	t.Unlock(b.mutex)
}

// receive waits for a message, and removes it.
func (b *mailbox) receive(t *Thread) message {
	t.Lock(b.mutex)
	m := b.peek(t)
	t.Add(b.head, 1)
	t.Unlock(b.mutex)
	return m
}

// peek waits for a message, and copies the oldest. The caller holds the mutex.
func (b *mailbox) peek(t *Thread) message {
	for {
		if slot := t.Load(b.head); slot < t.Load(b.tail) {
			return message{t.Load(b.from[slot]), t.Load(b.body[slot])}
		}
		t.Wait(b.notEmpty)
	}
}

// peekThenRemove lets another receiver copy the same message between its two steps.
func (b *mailbox) peekThenRemove(t *Thread) message {
	t.Lock(b.mutex)
	m := b.peek(t)
	t.Unlock(b.mutex)

	t.Lock(b.mutex)
	t.Add(b.head, 1)
	t.Unlock(b.mutex)
	return m
}

// delivery has the first threads consume the numbered messages that the others produce.
func delivery(consumers int, receive func(*mailbox, *Thread) message) func(Size) *Program {
	return func(s Size) *Program {
		p, producers := new(Program), s.Threads-consumers
		perProducer, total := consumers*s.Times, producers*consumers*s.Times
		box, receipts := p.newMailbox("mailbox", total), make([]Var, total)
		for i := range receipts {
			receipts[i] = p.newVar(fmt.Sprintf("message %d receipts", i+1), 0)
		}
		whole := p.newLimit(deliveredWhole, "incomplete messages", 0)
		once := p.newLimit(deliveredOnce, "receipts of one message", 1)
		inOrder := p.newLimit(deliveredInOrder, "overtaken messages", 0)
		p.spawn(consumers, 1, func(t *Thread) {
			latest := make([]int, s.Threads+1) // by sender
			for range total / consumers {
				m := receive(box, t)
				if m.from == 0 || m.body == 0 {
					t.Observe(whole, 1)
					continue
				}
				t.Observe(inOrder, bit(m.body < latest[m.from]))
				t.Observe(once, t.Add(receipts[m.body-1], 1))
				latest[m.from] = m.body
			}
		})
		p.spawn(producers, perProducer, func(t *Thread) { box.send(t, (t.ID-consumers-1)*perProducer+t.Iteration+1) })
		p.expect("every message is received", "messages received", total, receipts...)
		return p
	}
}

// clientServer has the last thread double the numbers that the others send to it.
func clientServer(replyBoxes func(p *Program, clients, calls int) []*mailbox) func(Size) *Program {
	return func(s Size) *Program {
		p, clients := new(Program), s.Threads-1
		requests, replies := p.newMailbox("requests", clients*s.Times), replyBoxes(p, clients, s.Times)
		wrong := p.newLimit(ownReply, "misdirected replies", 0)
		p.spawn(clients, s.Times, func(t *Thread) {
			n := 10 + t.ID
			requests.send(t, n)
			reply := replies[t.ID-1].receive(t)
			t.Observe(wrong, bit(reply.body != 2*n))
		})
		p.spawn(1, clients*s.Times, func(t *Thread) {
			request := requests.receive(t)
			replies[request.from-1].send(t, 2*request.body)
		})
		p.expect("every request is served", "requests served", clients*s.Times, requests.head)
		return p
	}
}

// privateReplies gives each client a mailbox of its own.
func privateReplies(p *Program, clients, calls int) (boxes []*mailbox) {
	for i := range clients {
		boxes = append(boxes, p.newMailbox(fmt.Sprint("inbox ", i+1), calls))
	}
	return boxes
}

// sharedReplies gives all clients the same mailbox.
func sharedReplies(p *Program, clients, calls int) []*mailbox {
	return slices.Repeat([]*mailbox{p.newMailbox("replies", clients*calls)}, clients)
}
