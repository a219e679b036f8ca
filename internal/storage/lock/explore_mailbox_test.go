package lock

import (
	"fmt"
	"slices"
	"strings"
)

// The moves of each client, and then those behind the clients.
const (
	post move = iota
	receive
	take
	ack
	hangUp // while waiting, or with a message
	mailActs
)

const (
	mailNext move = explorers*mailActs + iota // the owner asks Next once
	mailTick
	mailMoves
)

// mailbox is the scene of clients that send to one mailbox and take from it.
type mailbox struct {
	stage
	clients  [explorers]mailClient
	messages []letter // that are not gone, in the order of delivery
}

// mailClient is one client as it sees itself.
type mailClient struct {
	waiter        *Waiter
	op            Op
	number, token uint64 // of the message that it has taken
}

type letter struct {
	number, token uint64 // token 0: it is there
	since         int64  // when it was lent
	expiries      int    // that returned it to its place
}

func newMailbox(v variant) *mailbox {
	return &mailbox{stage: stage{variant: v, table: New(Options{MaxMessages: 3, MaxBytes: 100})}}
}

func (s *mailbox) say(m move) string {
	switch m {
	case mailNext:
		return "next"
	case mailTick:
		return "tick"
	}
	return fmt.Sprint(m/mailActs, [...]string{": send", ": recv", ": take", ": ack", ": hang up"}[m%mailActs])
}

func (s *mailbox) play(m move) bool {
	switch m {
	case mailNext:
		d, ok := s.next(s.table, s.now)
		if ok {
			s.done(&d, -1)
		}
		return ok
	case mailTick:
		return s.tick()
	}
	n := int(m / mailActs)
	c := &s.clients[n]
	switch act := m % mailActs; {
	case act == post && n == 0: // who sends makes no difference
		return s.send()
	case act == receive && *c == mailClient{}:
		s.ask(n, Receive)
	case act == take && *c == mailClient{}:
		s.ask(n, Take)
	case act == ack && c.token != 0:
		s.ack(n)
	case act == hangUp && c.waiter != nil:
		s.leave(s.table, c.waiter)
		s.gone(n)
	case act == hangUp && c.token != 0:
		*c = mailClient{}
	default:
		return false
	}
	return true
}

func request(op Op) *Request {
	return &Request{Op: op, Names: []string{"box"}, TTL: lease, Wait: lease + 1}
}

func (s *mailbox) send() bool {
	d := s.decide(s.table, request(Send), s.now)
	s.check((d.Status == Full) == (len(s.messages) == 3), "M3: a message is there until it is received or acknowledged")
	if d.Status == OK {
		s.commit(&d, 0)
		s.messages = append(s.messages, letter{number: d.Number})
	}
	return d.Status == OK
}

func (s *mailbox) ask(n int, op Op) {
	s.clients[n].op = op
	d := s.decide(s.table, request(op), s.now)
	if d.Status == Busy {
		s.clients[n].waiter, _ = s.table.Wait(request(op), n, s.now)
		s.queue = append(s.queue, n)
		return
	}
	s.done(&d, n)
}

func (s *mailbox) ack(n int) {
	c := &s.clients[n]
	r := request(Ack)
	r.Number, r.Token = c.number, c.token
	d := s.decide(s.table, r, s.now)
	i := slices.IndexFunc(s.messages, func(l letter) bool { return l.token == c.token })
	s.check((d.Status == OK) == (i >= 0), "M4: only its last taker acknowledges a message")
	if d.Status == OK {
		s.commit(&d, n)
		s.messages = slices.DeleteFunc(s.messages, func(l letter) bool { return l.number == c.number })
	}
	*c = mailClient{}
}

func (s *mailbox) gone(n int) {
	s.dequeue(n)
	s.clients[n] = mailClient{}
}

// done commits a decision about what is given out, and learns from it.
func (s *mailbox) done(d *Decision, n int) {
	n = s.commit(d, n)
	i := slices.IndexFunc(s.messages, func(l letter) bool { return l.number == d.Effect.Number })
	switch d.Effect.Kind {
	case 0:
		s.patient(d)
		s.gone(n)
	case Returned:
		s.check(s.now > s.messages[i].since+lease, "L5: no lease ends early")
		s.messages[i].token = 0
		if l := s.messages[i]; l.expiries == requeueAfter-1 {
			s.messages = append(slices.Delete(s.messages, i, i+1), l)
		} else {
			s.messages[i].expiries++
		}
	case Taken, Removed:
		s.given(n, i, d)
	}
}

func (s *mailbox) given(n, i int, d *Decision) {
	s.check(i >= 0 && s.messages[i].token == 0, "M1: a message goes to one at a time")
	s.check(i == slices.IndexFunc(s.messages, func(l letter) bool { return l.token == 0 }), "M2: what is given out is the oldest there")
	s.check(len(s.queue) == 0 || s.queue[0] == n, "L3: nobody passes one who waits")
	if s.fault != "" {
		return
	}
	s.gone(n)
	if d.Effect.Kind == Removed {
		s.messages = slices.Delete(s.messages, i, i+1)
		return
	}
	s.messages[i].token, s.messages[i].since = d.Token, s.now
	s.clients[n] = mailClient{op: Take, number: d.Number, token: d.Token}
}

func (s *mailbox) inspect() {
	var has, want []string
	for _, c := range history(s.table) {
		if c.Effect.Kind == Sent || c.Effect.Kind == Enqueued {
			has = append(has, fmt.Sprint(c.Position))
		}
	}
	there := 0
	for _, l := range s.messages {
		want = append(want, fmt.Sprint(l.number))
		if l.token == 0 {
			there++
		}
	}
	slices.Sort(has)
	slices.Sort(want)
	s.check(slices.Equal(has, want), "M3: a message is there until it is received or acknowledged")
	s.replayed()
	if s.settled() {
		s.check(there == 0 || len(s.queue) == 0, "L7: who waits, waits for a message")
	}
}

func (s *mailbox) state() string {
	var parts []string
	for n, c := range s.clients {
		switch {
		case c.waiter != nil:
			parts = append(parts, fmt.Sprint("waits", c.op, slices.Index(s.queue, n), s.rank(c.waiter.due), s.turn(c.waiter)))
		case c.token != 0:
			parts = append(parts, fmt.Sprint("has", slices.IndexFunc(s.messages, func(l letter) bool { return l.token == c.token })))
		}
	}
	slices.Sort(parts)
	for _, l := range s.messages {
		parts = append(parts, fmt.Sprint(l.expiries))
		if l.token == 0 {
			parts = append(parts, "there")
		} else {
			parts = append(parts, fmt.Sprint("lent", s.rank(s.table.message("box", l.number).due)))
		}
	}
	return strings.Join(parts, ";")
}
