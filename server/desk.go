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
	unanswered bool          // see Session.unanswered
	modern     bool          // see Session.modern
	newest     uint64        // see Session.newest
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
	s.dialect, s.newest, s.proven, s.unanswered = m.dialect, m.newest, m.proven, m.unanswered
	s.modern = m.modern
	if s.term, m.term = m.term, nil; d.env.router != nil {
		s.gathering = m.gathering
		s.stable = backend.Confirmed // the last user's may be that of another term
	}
	s.parser.Reset(m.dialect, m.begun)
	if w := m.wait; w != nil {
		s.ticket, s.waiting, m.wait = w.ticket, true, nil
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
	s.lastRequest, s.login, s.client = &c.lastRequest, c.login, c
	return s
}

// atRest reports whether a memory keeps all that would be lost with s.
func (s *Session) atRest() bool { return len(s.out) == s.taken && s.restsOnceSent() }

// restsOnceSent is atRest, apart from the output.
func (s *Session) restsOnceSent() bool {
	queued := s.op.Lock != nil && s.op.Lock.Waits // a wait keeps all of that
	return (!s.waiting || queued) && len(s.in) == s.begin && len(s.marks) == 0 && !s.parser.Swallowing() &&
		s.claim == nil && !s.pointed() && !s.eof && !s.ending && s.tx == nil && s.transfer == nil && s.list == nil && s.long == nil && !s.delayed
}

// leave takes back a session that is at rest.
func (d *desk) leave(s *Session, m *memory) {
	m.dialect, m.newest, m.hurried, m.proven = s.dialect, s.newest, s.ticket.Impatient, s.proven
	m.unanswered, m.gathering, m.term, s.term = s.unanswered, s.gathering, s.term, nil
	m.modern = s.modern
	if s.waiting {
		m.wait = &wait{s.ticket, s.req.Op, s.op.Lock}
		s.ticket, s.waiting = nil, false
		s.forget()
	} else {
		s.ticket.SetWake(nil)
	}
	s.wake, s.lastRequest, s.login, s.client = nil, nil, nil, nil
	if len(d.sessions) < deskSessions {
		d.sessions = append(d.sessions, s)
	}
}

// lend gives s the desk's memory where it has no bytes in its own. A request that
// waits points into both buffers, and keeps them.
func (d *desk) lend(s *Session) {
	if s.pointed() {
		return
	}
	if len(s.in) == s.begin && cap(s.in) < deskSize {
		if in := d.take(&d.in); in != nil {
			d.env.Buffers.giveBack(s.in)
			s.in, s.begin = in, 0
		}
	}
	s.inFull = s.inFull || cap(s.in) == deskSize // so that Room keeps it
	if len(s.out) == s.taken && cap(s.out) < deskSize {
		if out := d.take(&d.out); out != nil {
			old := s.out
			s.moveOutput(out)
			d.env.Buffers.giveBack(old)
		}
	}
}

// take takes a buffer from the desk, or a new one if memory is not scarce: whoever waits for
// the log keeps it, and others need some too.
func (d *desk) take(from *[]byte) []byte {
	b := *from
	if *from = nil; b == nil && !d.env.Buffers.scarce() {
		b = d.env.Buffers.lend(deskSize)
	}
	return b
}

// clear takes back from s what it does not need for the bytes that it has.
func (d *desk) clear(s *Session) {
	if s.streaming() || s.waiting {
		defer s.shrink()
	}
	if s.pointed() {
		return
	}
	if rest := len(s.in) - s.begin; rest == 0 || rest < smallBuffer && cap(s.in) > smallBuffer {
		old := s.in
		s.in, s.begin = append(d.small(rest), s.in[s.begin:]...), 0
		if d.put(&d.in, old); cap(old) > deskSize || cap(old) > smallBuffer && d.in == nil {
			s.forget()
		}
	}
	if rest := len(s.out) - s.taken; rest == 0 || rest <= smallBuffer && cap(s.out) > smallBuffer {
		old := s.out
		s.moveOutput(d.small(rest))
		d.put(&d.out, old)
		s.res.Value = nil
	}
}

// small returns a buffer for n bytes, smallBuffer at most: there always is one.
func (d *desk) small(n int) []byte {
	if n == 0 {
		return nil
	}
	return d.env.Buffers.lend(n)
}

// put puts a buffer back where take took it from, if there is none and memory is
// not scarce.
func (d *desk) put(to *[]byte, b []byte) {
	if *to == nil && cap(b) == deskSize && !d.env.Buffers.scarce() {
		*to = b[:0]
		return
	}
	d.env.Buffers.giveBack(b)
}

// close gives back all memory.
func (d *desk) close() {
	d.env.Buffers.giveBack(d.in)
	d.env.Buffers.giveBack(d.out)
	d.in, d.out, d.sessions = nil, nil, nil
}
