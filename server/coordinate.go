package server

import (
	"sort"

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

var lockOps = [...]lock.Op{
	wire.Lock: lock.Lock, wire.Renew: lock.Renew, wire.Unlock: lock.Unlock, wire.Fence: lock.Fence,
	wire.Send: lock.Send, wire.Receive: lock.Receive, wire.Take: lock.Take, wire.Ack: lock.Ack,
}

// encodeCoordination answers in the words that both listeners share.
func (s *Session) encodeCoordination() {
	d := &s.op.Lock.Answer
	switch {
	case s.res.Status == store.Denied, s.res.Status == store.OK && d.Status == lock.Denied:
		s.env.Gate.Denied.Add(1)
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
	case wire.Purge:
		s.out = wire.AppendNumbers(s.out, "PURGED", s.op.Lock.Purge.Purged, s.op.Lock.Purge.Kept)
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

// A pager is an Executor that lists locks and mailboxes a page at a time.
type pager interface {
	LocksIn(r lock.Range) (held []lock.Held, position uint64)
	MailboxesIn(r lock.Range) (found []lock.Mailbox, position uint64)
}

// namesPerPage is how many locks or mailboxes are listed atomically.
const namesPerPage = 128

// beginList answers locks and mailboxes. Between pages, the session keeps only the last name.
func (s *Session) beginList() {
	switch _, paged := s.env.Executor.(pager); {
	case s.env.Cache:
		s.line(wire.ErrLocksNoLog)
	case !paged && s.req.Op == wire.Mailboxes:
		s.line(wire.ErrUnknown)
	default:
		s.locks = &lock.Range{Prefix: string(s.req.Arg), Limit: namesPerPage}
	}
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

// listLocks puts a page of locks or mailboxes into the output, and the end after the last.
func (s *Session) listLocks() {
	if s.req.Op == wire.Mailboxes {
		page, position := s.env.Executor.(pager).MailboxesIn(*s.locks)
		s.listPage(len(page), position, func(i int) string {
			b := &page[i]
			s.out = wire.AppendMailbox(s.out, b.Name, uint64(b.Messages), uint64(b.Leased), uint64(b.Bytes), uint64(b.Waiting))
			return b.Name
		})
		return
	}
	page, position := s.pageOfLocks()
	s.listPage(len(page), position, func(i int) string {
		l := &page[i]
		s.out = wire.AppendLock(s.out, l.Name, l.Fence, uint64(l.Left), uint64(l.Waiting))
		return l.Name
	})
}

func (s *Session) pageOfLocks() ([]lock.Held, uint64) {
	if p, ok := s.env.Executor.(pager); ok {
		return p.LocksIn(*s.locks)
	}
	all, position := s.env.Executor.Locks(s.locks.Prefix)
	return all[sort.Search(len(all), func(i int) bool { return all[i].Name > s.locks.After }):], position
}

// listPage calls put for as many of n elements as the output has room for. put returns the name.
func (s *Session) listPage(n int, position uint64, put func(i int) string) {
	s.newest = max(s.newest, position)
	s.efforts -= n
	for i := range n {
		if !s.reserve(replyRoom) {
			return
		}
		s.locks.After = put(i)
	}
	if n < namesPerPage {
		s.endList()
		s.putEnd()
	}
}
