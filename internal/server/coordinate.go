package server

import (
	"cmp"
	"strconv"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// planCoordination translates a request about locks or mailboxes. What it says is
// copied, since it may have to wait.
func (s *Session) planCoordination() {
	r := &s.req
	c := &store.Coordination{Request: lock.Request{
		Op: backend.Operations[r.Op].Lock, Number: r.Compare, TTL: int64(r.Delta), Wait: r.Exptime, ID: string(r.Arg), Body: r.Value,
		Retry: r.Retry,
	}}
	if c.ID != "" {
		c.Owner = backend.OwnerOf(s.user())
	}
	switch r.Op {
	case wire.Lock:
		for name := r.NextName(s.idle.dialect); name != nil; name = r.NextName(s.idle.dialect) {
			c.Names = append(c.Names, string(name))
		}
	case wire.Ack, wire.Lease, wire.Release, wire.Yield:
		c.Number, c.Token = r.Delta, r.Compare
		c.TTL, c.Wait = r.Exptime, 0
		c.Op = backend.LockOp(r.Op, c.TTL)
		fallthrough
	default:
		c.Names = []string{string(r.Key)}
	}
	if op := r.Op; c.Wait > 0 { // perhaps for hours: others need the buffers meanwhile
		if s.client != nil {
			c.Client = lock.Client{Address: s.client.remote, User: s.client.userName()}
		}
		s.forget()
		r.Op, r.Key, c.Body = op, []byte(c.Names[0]), nil
	}
	s.op = store.Request{Op: store.Coordinate, Lock: c}
}

// planPurge translates purge, which is executed again until it is done.
func (s *Session) planPurge() {
	r := &s.req
	if r.Compare != 0 { // An older leader would ignore a new field of a Purge, and empty the mailbox.
		s.op = backend.Coordinate(lock.Request{Op: lock.Discard, Names: []string{string(r.Arg)}, Number: r.Compare})
		return
	}
	p := &lock.Purge{Mailboxes: r.Delta&wire.PurgeMailboxes != 0, Exact: r.Delta&wire.PurgeExact != 0, Prefix: string(r.Arg)}
	s.op = store.Request{Op: store.Coordinate, Lock: &store.Coordination{Purge: p}}
}

// replyCoordination is reply for a request about locks or mailboxes.
func (s *Session) replyCoordination() (again bool) {
	c := s.op.Lock
	morePurging := c.Purge != nil && !c.Purge.Done && s.res.Status == store.OK
	if morePurging {
		s.idle.newest = max(s.idle.newest, s.res.Position)
		s.idle.unanswered = true
		return true
	}
	need := len(c.Answer.Body) + replyRoom
	fits := s.require(need)
	shared := s.req.Op != wire.Receive && len(c.Answer.Body) > 0 && s.env.router == nil // the mailbox has the same bytes
	if !fits && shared {
		s.start(&leasedMessage{op: s.req.Op, mailbox: c.Names[0], message: c.Answer})
	} else {
		s.out.forceRoom(need) // the message is in memory already, and must be charged here
		s.encodeCoordination()
	}
	c.Answer.Body = nil // the Table may not count it any more, and op stays until the next request
	s.mark(s.res.Position)
	return false
}

// A leasedMessage is the reply to take, claim or peek while it waits for room in the output. If it is refused,
// a leased message returns to its mailbox when the lease ends.
type leasedMessage struct {
	basicActivity
	op      wire.Op
	mailbox string
	message lock.Decision
}

func (l *leasedMessage) step(s *Session) {
	m := &l.message
	fits := s.require(len(m.Body) + replyRoom)
	if !fits {
		s.postponeOrRefuse()
		return
	}
	s.out.buf = appendMessage(s.out.buf, l.op, []byte(l.mailbox), m)
	s.endActivity()
}

// appendMessage appends the reply of a command that returns a message.
func appendMessage(dst []byte, op wire.Op, mailbox []byte, d *lock.Decision) []byte {
	word := "MESSAGE "
	if op == wire.Peek {
		word = "PEEKED "
	}
	dst = append(append(dst, word...), mailbox...)
	dst = strconv.AppendInt(append(dst, ' '), int64(len(d.Body)), 10)
	dst = strconv.AppendUint(append(dst, " #"...), d.Number, 10)
	switch op {
	case wire.Take:
		dst = wire.AppendNumbers(dst, "", d.Token)
	case wire.Claim:
		dst = wire.AppendNumbers(dst, "", d.Token, d.Deliveries, uint64(d.Age))
	case wire.Reserve:
		dst = wire.AppendNumbers(dst, "", d.Token, d.Deliveries, uint64(d.Age), d.Attempts)
	case wire.Peek:
		dst = wire.AppendNumbers(append(dst, ' '), d.State.String(), d.Deliveries, uint64(d.Age))
	default:
		dst = append(dst, "\r\n"...)
	}
	return append(append(dst, d.Body...), "\r\n"...)
}

// encodeCoordination answers in the words that both listeners share.
func (s *Session) encodeCoordination() {
	absent := s.op.Lock.Op == lock.Discard && s.res.Status == store.OK && s.op.Lock.Answer.Status == lock.Lost
	if absent {
		s.line("PURGED 0 0")
		return
	}
	if s.status().Err != nil {
		s.fail()
		return
	}
	switch d := &s.op.Lock.Answer; s.req.Op {
	case wire.Lock:
		s.out.buf = wire.AppendNumbers(s.out.buf, "LOCKED", d.Number, uint64(d.TTL), uint64(d.Waited))
	case wire.Renew:
		s.out.buf = wire.AppendNumbers(s.out.buf, "RENEWED", uint64(d.TTL))
	case wire.Lease:
		s.out.buf = wire.AppendNumbers(s.out.buf, "LEASE", uint64(d.TTL))
	case wire.Send:
		if s.tx != nil && d.Number == 0 {
			s.line("SENT")
		} else {
			s.out.buf = wire.AppendID(s.out.buf, "SENT", d.Number)
		}
	case wire.Receive, wire.Take, wire.Claim, wire.Reserve, wire.Peek:
		s.out.buf = appendMessage(s.out.buf, s.req.Op, s.req.Key, d)
	case wire.Purge:
		p := cmp.Or(s.op.Lock.Purge, &lock.Purge{Purged: 1})
		s.out.buf = wire.AppendNumbers(s.out.buf, "PURGED", p.Purged, p.Kept)
	default:
		s.line(backend.Operations[s.req.Op].Reply)
	}
}
