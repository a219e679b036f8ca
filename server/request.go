package server

import (
	"weensydb/store"
	"weensydb/wire"
)

// handle begins the request that was just parsed, from the bytes in sent.
func (s *Session) handle(sent []byte) {
	now := s.now()
	checked := s.env.guarded && !s.routine()
	if checked && !s.authorize() {
		return
	}
	s.count()
	if s.tx != nil {
		s.prefetch(s.req.Key)
	}
	switch {
	case s.tx != nil && s.queue(sent):
		s.mark(0)
		s.efforts--
	case !s.plan(now):
		s.answer()
		s.efforts--
	default:
		if checked && s.env.users {
			s.restrict()
		}
		s.execute()
	}
	if s.repeat {
		s.meter.uncount()
	}
}

// submit hands op to the Executor, and reports whether res has the result. Otherwise it waits.
func (s *Session) submit() bool {
	if s.op.Lock == nil {
		s.prefetch(s.op.Key)
	}
	s.op.Now = s.now()
	if s.ticket.done.Load() { // a store would be a memory barrier for every request
		s.ticket.done.Store(false)
	}
	s.waiting = !s.env.Executor.Execute(&s.op, &s.res, s.ticket)
	switch {
	case !s.waiting:
		s.executed()
	case s.eof:
		s.GiveUp()
	}
	return !s.waiting
}

// executed counts the effort of what was executed.
func (s *Session) executed() { s.efforts -= 1 + s.res.Moved/pageSize }

// execute runs op, and then goes on with the next key of the request as long as
// there is room for its reply. It leaves waiting or held set if it has to be
// called again.
func (s *Session) execute() {
	if s.tx != nil {
		s.commit()
		return
	}
	for {
		s.held = false
		if !s.submit() || !s.reply() {
			return
		}
		if s.held = s.efforts <= 0 || s.mustFlush() || !s.roomForReply(); s.held {
			return
		}
	}
}

// reply answers what was executed, and reports whether there is a next key.
func (s *Session) reply() bool {
	if s.tx != nil {
		s.replyTransaction()
		return false
	}
	switch s.res.Status {
	case store.NoRoom:
		if s.held = s.postpone(); s.held {
			return false // it has not happened, and is executed again
		}
		s.line(wire.ErrNoMemoryGet)
	case store.NoDisk:
		s.errorLine(wire.ErrNoDisk)
	case store.LogFailed:
		s.errorLine(wire.ErrStorage)
	case store.TimedOut:
		s.errorLine(wire.ErrHeld)
	default:
		if (s.res.Status != store.OK || s.op.Lock != nil) && !s.encodable() {
			s.unexpected()
			break
		}
		if s.op.Lock != nil {
			if s.purging() {
				s.newest = max(s.newest, s.res.Position)
				return true
			}
			s.replyMessage()
			return false
		}
		s.observeKey()
		s.encode()
		s.mark(s.res.Position)
		return s.nextKey()
	}
	s.mark(s.res.Position)
	s.laterKey = false
	return false
}

// room makes room for a value of n bytes behind the words that come before it.
// It is called with a lock of the database held.
func (s *Session) room(n int) []byte {
	if s.tx != nil {
		return s.roomForAll(n)
	}
	if !s.require(valueRoom + n + valueRoom) {
		return nil
	}
	at := len(s.out) + valueRoom
	return s.out[at : at : at+n]
}
