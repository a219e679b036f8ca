package server

import (
	"context"

	usage "weensydb/internal/backend/activity"
	"weensydb/internal/base/chans"
	"weensydb/internal/wire"
)

// surveyAllowance is charged before the size of a survey is known. It suffices for about 400 rows.
const surveyAllowance = 64 << 10

// A sharedSurvey lets concurrent requests share one connection to each node.
type sharedSurvey = chans.SharedCall[[]usage.Row]

// A surveyReply answers "stats activity", with one row in each step. It needs no leader.
type surveyReply struct {
	basicActivity
	asked bool
	rows  []usage.Row // the goroutine's, until it completes the session's ticket; shared with other sessions
	sent  int
}

func (s *Session) beginSurvey() {
	if s.env.Health == nil {
		s.line(wire.ErrUnknown)
		return
	}
	s.start(new(surveyReply))
}

func (r *surveyReply) step(s *Session) {
	if !r.asked {
		r.ask(s)
		return
	}
	if r.sent == 0 {
		s.account.set(heldActivity, r.size())
	}
	if r.sent == len(r.rows) {
		s.endListing()
		return
	}
	row := r.rows[r.sent]
	s.rows().stat(row.Name, row.Value)
	r.sent++
}

// ask lets another goroutine wait for the nodes, so that no event loop does.
func (r *surveyReply) ask(s *Session) {
	acquired := s.account.acquireUpTo(heldActivity, surveyAllowance)
	if !acquired {
		s.postponeOrRefuse()
		return
	}
	e, ticket := s.env, s.ticket
	ticket.Reset()
	r.asked = true
	s.blocked = forTicket
	go func() {
		r.rows, _ = e.surveys.Await(context.Background(), e.survey) // only the context could fail
		ticket.Complete()
	}()
}

func (e *env) survey(ctx context.Context) []usage.Row {
	return e.Health.Activity(ctx).Rows(e.DisableDump)
}

func (r *surveyReply) size() (bytes int64) {
	const headers = 32 // of the two strings
	for _, row := range r.rows {
		bytes += int64(len(row.Name) + len(row.Value) + headers)
	}
	return bytes
}
