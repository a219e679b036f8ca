package server

import (
	"errors"

	"weensydb/internal/backend"
	"weensydb/internal/base/textio"
	"weensydb/internal/wire"
)

// A query is a backend.Query of an activity.
type query struct {
	backend.Query
	submitted bool // the backend has it, or has completed the session's ticket for it
	whole     bool // it is the only one for its reply, so no part of that has been sent
}

// ask submits q, and reports whether it has its answer. Otherwise the step must return. It is repeated
// when there is memory or the answer has come, and then calls ask again. If q fails, ask ends the activity.
// The answer to a listing is charged to heldActivity, which the activity releases before it asks again.
func (q *query) ask(s *Session) (answered bool) {
	if !q.submitted {
		if q.Row().Lists {
			acquired := s.account.acquireUpTo(heldActivity, int64(q.Allow()))
			if !acquired {
				s.postpone()
				return false
			}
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
		s.account.release(heldActivity)
		s.workLeft = 0 // the backend has looked at all of it
		return false
	}
	s.idle.newest = max(s.idle.newest, q.Barrier)
	if q.Err != nil {
		q.fail(s)
		s.endActivity()
		return false
	}
	if q.Row().Lists {
		q.chargeAnswer(&s.account)
	}
	return true
}

// chargeAnswer replaces the charge for the allowance by one for the answer. That is larger if it exceeds
// the whole budget.
func (q *query) chargeAnswer(a *account) {
	a.set(heldActivity, int64(max(0, q.AnswerBytes()-smallBuffer)))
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
		longLine(s, "SERVER_ERROR "+textio.Line(q.Err.Error()))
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

func (a *singleQuery) step(s *Session) {
	answered := a.query.ask(s)
	if answered {
		a.reply(&a.query.Query)
		s.endActivity()
	}
}
