package server

import (
	"errors"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/wire"
)

// earlyPages are the listings that a session has sent to the Router while it waited for an earlier one, so that
// callers who share a connection do not wait for each other's round trips. Their requests stay in the input, and each
// becomes the session's activity when the session reaches it.
//
// They are the requests that directly follow the current one, so a listing overtakes nothing but other listings.
// Sending them early is optional, and takes only memory that is plentiful.
type earlyPages []earlyPage

type earlyPage struct {
	*keyPage
	ticket  *backend.Ticket
	request uint64 // Session.served at its turn
	input   int    // bytes of its request
	charge  int64  // its part of heldPages, in bytes
}

// maxEarlyPages limits heldPages, in bytes. That allows 32 pages of the usual size.
const maxEarlyPages = 3 << 20

// endTurn sends the listings that have arrived during the session's wait for a page.
func (e *earlyPages) endTurn(s *Session) {
	mayWaitLong := s.blocked == forResult // for a held key, and must then hold no optional memory
	if mayWaitLong || e.passed(s.served) {
		e.discard(&s.account, s.env.Backend)
	}
	_, listing := s.activity.(*keyPage)
	awaitsPage := listing && s.blocked == forTicket
	if !awaitsPage || s.out.muted || s.leaving() {
		return
	}
	unsent := s.in.rest()
	for i := range *e {
		p := &(*e)[i]
		unsent = unsent[p.input:]
		if p.ticket.Done() && errors.Is(p.query.Err, backend.ErrAllowance) {
			p.send(&s.account, s.env.Backend, s.wake)
		}
	}
	scout := newScout(s)
	defer recycleScout(scout)
	for {
		n, ok := scout.parser.Next(unsent, &scout.req)
		if !ok || scout.req.Op != wire.List || !scout.permitted() {
			return
		}
		p := earlyPage{keyPage: newKeyPage(scout.req.Range), request: s.served + uint64(len(*e)), input: n}
		sent := p.send(&s.account, s.env.Backend, s.wake)
		if !sent {
			p.recycle()
			return
		}
		*e = append(*e, p)
		unsent = unsent[n:]
	}
}

// send submits the first query of p, or repeats it with a larger allowance. It reports false if memory is lacking.
func (p *earlyPage) send(a *account, router backend.Backend, wake func()) bool {
	more := int64(p.query.Allow()) - p.charge
	if a.held[heldPages]+more > maxEarlyPages || !a.acquireOptional(heldPages, more) {
		return false
	}
	p.charge += more
	p.ticket, p.query.submitted = backend.NewTicket(wake), true
	if done := router.Query(&p.query.Query, p.ticket); done {
		p.ticket.Complete()
	}
	return true
}

// begin starts the activity of the session's list request. If that was sent early, the session continues with its
// ticket.
func (e *earlyPages) begin(s *Session) {
	if e.passed(s.served) {
		e.discard(&s.account, s.env.Backend)
	}
	if len(*e) == 0 {
		s.start(newKeyPage(s.req.Range))
		return
	}
	p := (*e)[0]
	*e = slices.Delete(*e, 0, 1)
	s.start(p.keyPage)
	s.account.move(heldPages, heldActivity, p.charge)
	s.ticket.Hold(nil)
	p.ticket.Impatient, p.ticket.Journey = s.ticket.Impatient, s.ticket.Journey
	s.ticket, s.blocked = p.ticket, forTicket
}

// passed reports whether a session that has served so many requests has refused that of the first page after all.
func (e *earlyPages) passed(served uint64) bool { return len(*e) > 0 && (*e)[0].request < served }

// discard drops the pages. They stay charged until the Router has finished.
func (e *earlyPages) discard(a *account, router backend.Backend) {
	for _, p := range *e {
		router.Abandon(p.ticket)
		a.releasePartAfter(heldPages, p.charge, p.ticket)
	}
	*e = nil
}
