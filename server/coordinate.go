package server

import (
	"unsafe"

	"weensydb/lock"
	"weensydb/store"
	"weensydb/wire"
)

// planCoordination translates a request about locks or mailboxes. What it says is
// copied, since it may have to wait.
func (s *Session) planCoordination() {
	r := &s.req
	c := &store.Coordination{Request: lock.Request{
		Op: lockOps[r.Op], Number: r.Compare, TTL: int64(r.Delta), Wait: r.Exptime, ID: string(r.Arg), Body: r.Value,
	}}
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

var lockOps = [...]lock.Op{
	wire.Lock: lock.Lock, wire.Renew: lock.Renew, wire.Unlock: lock.Unlock, wire.Fence: lock.Fence,
	wire.Send: lock.Send, wire.Receive: lock.Receive, wire.Take: lock.Take, wire.Ack: lock.Ack,
}

// encodeCoordination answers in the words that both listeners share.
func (s *Session) encodeCoordination() {
	d := &s.op.Lock.Answer
	switch {
	case s.res.Status == store.Denied, s.res.Status == store.OK && d.Status == lock.Denied:
		s.env.logins.denied.Add(1)
		s.line(wire.ErrDenied)
	case s.res.Status != store.OK:
		s.line(coordinationFailure(s.req.Op, s.res.Status))
	case d.Status == lock.Lost:
		s.line("LOST")
	case d.Status == lock.Full:
		s.line(wire.ErrMailboxFull)
	case d.Status == lock.Invalid:
		s.line(wire.ErrFormat)
	case d.Status == lock.Busy && s.req.Op == wire.Lock:
		s.line("BUSY")
	case d.Status == lock.Busy:
		s.line("EMPTY")
	default:
		s.encodeDone(d)
	}
}

// coordinationFailure words what the Table says of a whole request, or of one in a
// transaction.
func coordinationFailure(op wire.Op, status store.Status) string {
	switch {
	case status == store.NoLog:
		return wire.ErrLocksNoLog
	case status == store.NoMemory:
		return wire.ErrNoMemory
	case op == wire.Fence:
		return "STALE"
	}
	return "LOST"
}

func (s *Session) encodeDone(d *lock.Decision) {
	switch s.req.Op {
	case wire.Lock:
		s.out = wire.AppendNumbers(s.out, "LOCKED", d.Number, uint64(d.TTL), uint64(d.Waited))
	case wire.Renew:
		s.out = wire.AppendNumbers(s.out, "RENEWED", uint64(d.TTL))
	case wire.Unlock:
		s.line("UNLOCKED")
	case wire.Fence:
		s.line("FENCED")
	case wire.Send:
		s.out = wire.AppendID(s.out, "SENT", d.Number)
	case wire.Receive, wire.Take:
		s.out = wire.AppendMessage(s.out, s.req.Key, d.Body, d.Number, d.Token)
	case wire.Ack:
		s.line("ACKED")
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

// heldCost is what a lock takes in a list, in bytes; its name is that of the Table.
const heldCost = int(unsafe.Sizeof(lock.Held{}))

// beginList answers locks. The list is memory until the client has taken it.
func (s *Session) beginList() {
	if s.env.Cache {
		s.line(wire.ErrLocksNoLog)
		return
	}
	s.efforts = 0 // it looks at all of them
	locks, position := s.env.Executor.Locks(string(s.req.Arg))
	if s.canList(len(locks), len(locks)*heldCost) {
		s.locks = locks
	}
	s.newest = max(s.newest, position)
}

// canList takes the memory for a list of n elements, or else answers or postpones the request.
func (s *Session) canList(n, cost int) bool {
	switch {
	case n == 0:
		s.line("END")
	case s.acquire(int64(cost)):
		s.listed = int64(cost)
		return true
	default:
		s.missing = max(s.missing, min(s.missing*9/8, s.env.Buffers.Limit()/2)) // the list may grow meanwhile
		if s.repeat = s.postpone(); !s.repeat {
			s.line(wire.ErrNoMemoryGet)
		}
	}
	return false
}

// endList gives back the memory of the list.
func (s *Session) endList() {
	s.env.Buffers.refund(s.listed)
	s.locks, s.prepared, s.told, s.listed = nil, nil, 0, 0
}

// listLocks puts some of the list into the output, and the end after the last.
func (s *Session) listLocks() {
	n := 0
	for ; n < len(s.locks) && n < effortsPerTurn && s.reserve(replyRoom); n++ {
		l := &s.locks[n]
		s.out = wire.AppendLock(s.out, l.Name, l.Fence, uint64(l.Left), uint64(l.Waiting))
	}
	if s.locks = s.locks[n:]; len(s.locks) > 0 {
		return
	}
	s.endList()
	s.putEnd()
}
