package server

import (
	"weensydb/internal/backend"
	"weensydb/lock"
	"weensydb/store"
	"weensydb/wire"
)

// planCoordination translates a request about locks or mailboxes. What it says is
// copied, since it may have to wait.
func (s *Session) planCoordination() {
	r := &s.req
	c := &store.Coordination{Request: lock.Request{
		Op: backend.Operations[r.Op].Lock, Number: r.Compare, TTL: int64(r.Delta), Wait: r.Exptime, ID: string(r.Arg), Body: r.Value,
	}}
	if c.ID != "" {
		c.Owner = s.owner()
	}
	switch r.Op {
	case wire.Lock:
		for name := r.NextName(s.dialect); name != nil; name = r.NextName(s.dialect) {
			c.Names = append(c.Names, string(name))
		}
	case wire.Ack:
		c.Number, c.Token, c.TTL = r.Delta, r.Compare, 0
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

// owner returns whom the session's request IDs and transaction outcomes belong to.
func (s *Session) owner() lock.Owner {
	if !s.env.users {
		return 0
	}
	return lock.OwnerOf(s.login.user.Load().Name)
}

// planPurge translates purge, which is executed again until it is done.
func (s *Session) planPurge() {
	r := &s.req
	p := &lock.Purge{Mailboxes: r.Delta&wire.PurgeMailboxes != 0, Exact: r.Delta&wire.PurgeExact != 0, Prefix: string(r.Arg)}
	s.op = store.Request{Op: store.Coordinate, Lock: &store.Coordination{Purge: p}}
}

// purging reports whether op is a purge that has more steps to take.
func (s *Session) purging() bool {
	p := s.op.Lock.Purge
	return p != nil && !p.Done && s.res.Status == store.OK
}

// encodeCoordination answers in the words that both listeners share.
func (s *Session) encodeCoordination() {
	if s.status().Err != nil {
		s.fail()
		return
	}
	switch d := &s.op.Lock.Answer; s.req.Op {
	case wire.Lock:
		s.out = wire.AppendNumbers(s.out, "LOCKED", d.Number, uint64(d.TTL), uint64(d.Waited))
	case wire.Renew:
		s.out = wire.AppendNumbers(s.out, "RENEWED", uint64(d.TTL))
	case wire.Send:
		s.out = wire.AppendID(s.out, "SENT", d.Number)
	case wire.Receive, wire.Take:
		s.out = wire.AppendMessage(s.out, s.req.Key, d.Body, d.Number, d.Token)
	case wire.Purge:
		s.out = wire.AppendNumbers(s.out, "PURGED", s.op.Lock.Purge.Purged, s.op.Lock.Purge.Kept)
	default:
		s.line(backend.Operations[s.req.Op].Reply)
	}
}

// replyMessage answers a request that may bring a message, which needs room that was
// not asked for before. It leaves owing set if it has to be called again.
func (s *Session) replyMessage() {
	need := len(s.op.Lock.Answer.Body) + replyRoom
	switch s.owing = false; {
	case s.require(need):
		s.encodeCoordination()
	case s.req.Op == wire.Receive: // the message has left its mailbox, and must be charged here
		s.forceRoom(need)
		s.encodeCoordination()
	case s.postpone():
		s.owing = true
		return
	default: // one that was lent comes back
		s.line(wire.ErrNoMemoryGet)
	}
	s.op.Lock.Answer.Body = nil // the Table may not count it any more, and op stays until the next request
	s.mark(s.res.Position)
}
