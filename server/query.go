package server

import (
	"errors"

	"weensydb/internal/backend"
	"weensydb/internal/textio"
	"weensydb/wire"
)

// A query is a backend.Query of an activity.
type query struct {
	backend.Query
	submitted bool // the backend has it, or has completed the session's ticket for it
	whole     bool // it is the only one for its reply, so no part of that has been sent

	charged int64 // bytes of the buffer budget, for the answer to a listing
}

// ask submits q, and reports whether it has its answer. Otherwise the step must return. It is repeated
// when there is memory or the answer has come, and then calls ask again. If q fails, ask ends the activity.
// The activity calls release when it has used the answer to a listing, and in close.
func (q *query) ask(s *Session) (answered bool) {
	if !q.submitted {
		if q.Lists() && !q.acquire(s) {
			return false
		}
		s.ticket.Reset()
		done := s.db().Query(&q.Query, s.ticket)
		if !done {
			q.submitted = true
			s.blocked = forTicket
			return false
		}
	}
	q.submitted = false
	if errors.Is(q.Err, backend.ErrAllowance) {
		q.release(s)
		s.efforts = 0 // the backend has looked at all of it
		return false
	}
	s.out.newest = max(s.out.newest, q.Barrier)
	if q.Err != nil {
		q.fail(s)
		s.endActivity()
		return false
	}
	if q.Lists() {
		q.chargeAnswer(s)
	}
	return true
}

// chargeAnswer replaces the charge for the allowance by one for the answer. That is larger if it exceeds
// the whole budget, or if a leader of release 0.3.0 has ignored the allowance.
func (q *query) chargeAnswer(s *Session) {
	size := int64(max(0, q.AnswerBytes()-smallBuffer))
	s.env.Buffers.refund(q.charged - size)
	q.charged = size
}

// acquire gets the memory for the answer, or else postpones the session.
func (q *query) acquire(s *Session) (ok bool) {
	acquired, ok := s.acquireUpTo(int64(q.Allow()))
	if ok {
		q.charged = acquired
	} else {
		s.postpone()
	}
	return ok
}

// release refunds the memory for the answer. If the backend still has q, that happens when it has finished.
func (q *query) release(s *Session) {
	if q.submitted {
		s.env.Buffers.refundAfter(s.ticket, q.charged)
	} else {
		s.env.Buffers.refund(q.charged)
	}
	q.charged = 0
}

// fail reports the error of q.
func (q *query) fail(s *Session) {
	switch {
	case errors.Is(q.Err, errors.ErrUnsupported):
		s.line(wire.ErrUnknown)
	case errors.Is(q.Err, backend.ErrNoLeader), errors.Is(q.Err, backend.ErrOtherOrder):
		s.noLeader(!q.whole)
	case errors.Is(q.Err, backend.ErrUnavailable) && s.misreadsError():
		s.hangUp("")
	case errors.Is(q.Err, backend.ErrUnavailable), errors.Is(q.Err, backend.ErrMoved):
		s.line("SERVER_ERROR " + q.Err.Error())
		if q.Kind == backend.Scan { // the reader of a dump may look only for its last line
			s.ending = true
		}
	case errors.Is(q.Err, backend.ErrNotRecorded):
		line := "SERVER_ERROR " + textio.Line(q.Err.Error())
		s.out.forceRoom(len(line) + replyRoom)
		s.line(line)
	default:
		s.hangUp(wire.ErrOutcome)
	}
}

// A singleQuery answers a request from one query.
type singleQuery struct {
	basicActivity
	query query
	reply func(q *backend.Query)
}

// query answers the request with one query: reply is called when q has its answer.
func (s *Session) query(q backend.Query, reply func(q *backend.Query)) {
	s.start(&singleQuery{query: query{Query: q, whole: true}, reply: reply})
}

func (a *singleQuery) holding() int64   { return a.query.charged }
func (a *singleQuery) close(s *Session) { a.query.release(s) }

func (a *singleQuery) step(s *Session) {
	answered := a.query.ask(s)
	if answered {
		a.reply(&a.query.Query)
		s.endActivity()
	}
}
