package server

import (
	"weensydb/internal/backend"
	"weensydb/store"
	"weensydb/wire"
)

// A desk is what the connections of a loop work with, one after the other: a
// session, and memory for its bytes. What one leaves behind goes into buffers of
// its own, and who leaves nothing behind has no session either, so that only bytes
// and requests which wait for something cost a connection memory.
type desk struct {
	env      *env
	sessions []*Session // at rest
	in, out  []byte     // empty, of deskSize, or nil
}

const (
	// deskSize is enough for the largest pipeline that is read at once, and for
	// all replies that are sent at once. In bytes.
	deskSize = max(maxInput, highWater)

	// deskSessions is how many sessions are kept: as many as wait for the log at a
	// time on a busy server. Others are made when they are needed.
	deskSessions = 64
)

// A memory is what remains of a session that is at rest.
type memory struct {
	dialect    wire.Dialect
	begun      bool          // the client has sent something
	hurried    bool          // see Ticket.Impatient
	proven     uint8         // see account.proven
	unanswered bool          // see output.unanswered
	modern     bool          // see Session.modern
	newest     uint64        // see output.newest
	wait       *wait         // or nil
	term       *backend.Term // see routing
	gathering  gathering
}

// A wait for a lock or a message can last for hours: this is all that is kept of it.
type wait struct {
	ticket *Ticket
	op     wire.Op
	lock   *store.Coordination
}

// session returns one that goes on where m ended.
func (d *desk) session(m *memory, c *client, wake func()) *Session {
	var s *Session
	if n := len(d.sessions); n > 0 {
		s = d.sessions[n-1]
		d.sessions = d.sessions[:n-1]
	} else {
		s = newSession(m.dialect, d.env, nil)
	}
	s.dialect = m.dialect
	s.modern = m.modern
	s.out.newest = m.newest
	s.out.unanswered = m.unanswered
	s.account.proven = m.proven
	if d.env.router != nil {
		s.routing.term, m.term = m.term, nil
		s.routing.gathering = m.gathering
		s.out.stable = backend.Confirmed // the last user's may be that of another term
	}
	s.parser.Reset(m.dialect, m.begun)
	if w := m.wait; w != nil {
		m.wait = nil
		s.ticket, s.blocked = w.ticket, forResult
		s.req = wire.Request{Op: w.op, Key: []byte(w.lock.Names[0])} // nothing of the last user, such as noreply, may stay
		s.op = store.Request{Op: store.Coordinate, Lock: w.lock}
	} else {
		if s.ticket == nil {
			s.ticket = new(Ticket)
		}
		s.ticket.SetWake(wake)
		s.ticket.Impatient = m.hurried
	}
	s.wake = wake
	s.attach(c)
	return s
}

// attach makes s the session of c.
func (s *Session) attach(c *client) {
	s.client = c
	s.login = c.login
	s.lastRequest = &c.lastRequest
}

// atRest reports whether a memory keeps all that would be lost with s.
func (s *Session) atRest() bool { return s.out.unsent() == 0 && s.restsOnceSent() }

// restsOnceSent is atRest, apart from the output.
func (s *Session) restsOnceSent() bool {
	switch {
	case s.ending, s.tx != nil, s.activity != nil, s.inProgress():
		return false
	case s.blocked != notBlocked && !s.queued(): // a wait keeps all of a queued request
		return false
	case s.in.size() > 0, s.in.eof, s.parser.Swallowing():
		return false
	}
	return len(s.out.marks) == 0 && s.account.claim == nil && !s.routing.delayed
}

// leave takes back a session that is at rest.
func (d *desk) leave(s *Session, m *memory) {
	m.dialect = s.dialect
	m.modern = s.modern
	m.hurried = s.ticket.Impatient
	m.newest = s.out.newest
	m.unanswered = s.out.unanswered
	m.proven = s.account.proven
	m.gathering = s.routing.gathering
	m.term, s.routing.term = s.routing.term, nil
	if s.blocked == forResult {
		m.wait = &wait{s.ticket, s.req.Op, s.op.Lock}
		s.ticket, s.blocked = nil, notBlocked
		s.meter.forwarding.stop()
		s.forget()
	} else {
		s.ticket.SetWake(nil)
	}
	s.account.releaseAll()
	s.wake, s.lastRequest = nil, nil
	s.login, s.client = nil, nil
	if len(d.sessions) < deskSessions {
		d.sessions = append(d.sessions, s)
	}
}

// lend gives s the desk's memory where it has no bytes in its own. A request that
// waits points into both buffers, and keeps them.
func (d *desk) lend(s *Session) {
	if s.usesBuffers() {
		return
	}
	if s.in.size() == 0 && cap(s.in.buf) < deskSize {
		if in := d.take(&d.in, &s.account, heldInput); in != nil {
			s.account.giveBack(heldInput, s.in.buf)
			s.in.buf, s.in.start = in, 0
		}
	}
	s.in.full = s.in.full || cap(s.in.buf) == deskSize // so that Room keeps it
	if s.out.unsent() == 0 && cap(s.out.buf) < deskSize {
		if out := d.take(&d.out, &s.account, heldOutput); out != nil {
			s.out.replace(out)
		}
	}
}

// take takes a buffer from the desk, or a new one if memory is not scarce: whoever waits for
// the log keeps it, and others need some too.
func (d *desk) take(from *[]byte, a *account, h holder) []byte {
	b := *from
	*from = nil
	if b != nil {
		a.adopt(h, b)
	} else if !d.env.Buffers.scarce() {
		b = a.lend(h, deskSize)
	}
	return b
}

// clear takes back from s what it does not need for the bytes that it has.
func (d *desk) clear(s *Session) {
	if s.out.streaming() || s.blocked == forResult {
		defer s.shrink()
	}
	if s.usesBuffers() {
		return
	}
	if rest := s.in.size(); rest == 0 || rest < smallBuffer && cap(s.in.buf) > smallBuffer {
		old := s.in.buf
		s.in.moveTo(d.small(rest))
		d.put(&d.in, &s.account, heldInput, old)
		givenBack := cap(old) > deskSize || cap(old) > smallBuffer && d.in == nil
		if givenBack {
			s.forget()
		}
	}
	if rest := s.out.unsent(); rest == 0 || rest <= smallBuffer && cap(s.out.buf) > smallBuffer {
		old := s.out.buf
		s.out.moveTo(d.small(rest))
		d.put(&d.out, &s.account, heldOutput, old)
		s.res.Value = nil
	}
}

// small returns a buffer for n bytes, smallBuffer at most: there always is one.
func (d *desk) small(n int) []byte {
	if n == 0 {
		return nil
	}
	return d.env.Buffers.allocate(n)
}

// put puts a buffer back where take took it from, if there is none and memory is
// not scarce.
func (d *desk) put(to *[]byte, a *account, h holder, b []byte) {
	if *to == nil && cap(b) == deskSize && !d.env.Buffers.scarce() {
		a.disown(h, b)
		*to = b[:0]
		return
	}
	a.giveBack(h, b)
}

// close gives back all memory.
func (d *desk) close() {
	d.env.Buffers.free(d.in)
	d.env.Buffers.free(d.out)
	d.in, d.out, d.sessions = nil, nil, nil
}
