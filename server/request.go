package server

import (
	"weensydb/internal/backend"
	"weensydb/store"
)

// handle begins the request that was just parsed, from the bytes in sent.
func (s *Session) handle(sent []byte) {
	now := s.origin()
	if s.env.guarded && !s.routine() && !s.authorize() {
		return
	}
	if auditedOps>>(s.req.Op%maxOps)&1 != 0 {
		s.audit()
	}
	s.count()
	s.modern = s.modern || isModern(s.req.Op) && !s.binary()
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
		s.execute()
	}
	if s.repeat {
		s.meter.uncount()
	}
}

// submit hands op to the backend, and reports whether res has the result. Otherwise it waits.
func (s *Session) submit() bool {
	if s.op.Lock == nil {
		s.prefetch(s.op.Key)
	}
	s.op.Now = s.now()
	if s.ticket.Reset(); s.env.users {
		s.ticket.Grant = s.login.grant
	}
	if s.env.router == nil {
		s.waiting = !s.env.Backend.Execute(&s.op, &s.res, s.ticket)
	} else {
		s.waiting = !s.route()
	}
	switch {
	case !s.waiting:
		s.executed()
	case s.ticket.Disk != nil:
		s.readAhead(s.ticket.Disk)
	case s.eof:
		s.GiveUp()
	}
	return !s.waiting
}

// collect goes on with op, whose wait has ended.
func (s *Session) collect() {
	if s.queued() {
		s.resumeTiming()
	}
	if s.gatherTimer != nil {
		s.checkGathered()
	}
	s.waiting, s.delayed = false, s.delayed || s.ticket.Delayed
	if s.ticket.Collect(&s.op, &s.res); s.window != nil {
		s.chargeResults()
	}
	s.ticket.Reset() // or an idle connection would keep the result in memory
	if backend.Again(s.res.Status) {
		s.execute()
		return
	}
	s.executed()
	// The backend may have returned the values in its own memory, and it is too late to refuse them.
	if n := backend.ValueBytes(&s.op, &s.res); s.tx != nil {
		s.forceRoom(s.repliesRoom() + n)
	} else if s.op.Lock == nil {
		s.forceRoom(valueRoom + n + valueRoom)
	}
	if s.reply() {
		s.held = true // the next key, once there is room
	}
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
	if s.res.Status == store.NoRoom {
		if s.held = s.postpone(); s.held {
			return false // it has not happened, and is executed again
		}
	}
	if s.window != nil {
		s.window.Skipped = false
	}
	switch {
	case s.res.Status != store.OK && s.status().Stage != backend.Executed:
		if s.res.Status == backend.NoLeader && s.finishingReply() {
			if s.held = true; s.window != nil {
				s.window.Skipped = true
			}
			return false
		}
		s.fail()
		s.mark(s.res.Position)
		s.laterKey = false
		s.dropResults()
	case s.op.Lock == nil:
		s.observeKey()
		s.encode()
		s.mark(s.res.Position)
		return s.nextKey()
	case s.purging():
		s.newest, s.unanswered = max(s.newest, s.res.Position), true
		return true
	default:
		s.replyMessage()
	}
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
