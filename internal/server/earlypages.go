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
	request uint64 // Session.served at its turn
	input   int    // bytes of its request
	charge  int64  // its part of heldPages, in bytes
}

// maxEarlyPages limits heldPages, in bytes. That allows 32 pages of the usual size.
const maxEarlyPages = 3 << 20

// endTurn sends the listings that have arrived during the session's wait for a page.
func (e *earlyPages) endTurn(s *Session) {
	e.discardIfPassed(s)
	if s.blocked == forResult || s.blocked == forMemory { // These waits can be long, and must hold no optional memory.
		e.discard(s)
	}
	_, listing := s.activity.(*keyPage)
	awaitsPage := listing && (s.blocked == forTicket || s.blocked == forSource)
	if !awaitsPage || s.out.muted || s.leaving() {
		return
	}
	unsent := s.in.rest()
	for i := range *e {
		p := &(*e)[i]
		unsent = unsent[p.input:]
		if p.ticket.Done() && errors.Is(p.query.Err, backend.ErrAllowance) {
			p.send(s)
		}
	}
	if len(unsent) > 0 {
		e.extend(s, unsent)
	}
}

// extend sends the listings at the start of unsent.
func (e *earlyPages) extend(s *Session, unsent []byte) {
	scout := newScout(s)
	defer recycleScout(scout)
	for {
		n, ok := scout.parser.Next(unsent, &scout.req)
		if !ok || scout.req.Op != wire.List || !scout.permitted() {
			return
		}
		p := earlyPage{keyPage: newKeyPage(scout.req.Range), request: s.served + uint64(len(*e)), input: n}
		sent := p.send(s)
		if !sent {
			p.recycle()
			return
		}
		*e = append(*e, p)
		unsent = unsent[n:]
	}
}

// send submits the first query of p, or repeats it with a larger allowance. It reports false if memory is lacking.
func (p *earlyPage) send(s *Session) bool {
	more := int64(p.query.Allow()) - p.charge
	if s.account.held[heldPages]+more > maxEarlyPages || !s.account.acquireOptional(heldPages, more) {
		return false
	}
	p.charge += more
	p.ticket, p.query.submitted = backend.NewTicket(s.wake), true
	if done := s.env.Backend.Query(&p.query.Query, p.ticket); done {
		p.ticket.Complete()
	}
	return true
}

// take returns the activity for the session's list request.
func (e *earlyPages) take(s *Session) *keyPage {
	e.discardIfPassed(s)
	if len(*e) == 0 {
		return newKeyPage(s.req.Range)
	}
	p := (*e)[0]
	*e = slices.Delete(*e, 0, 1)
	s.account.move(heldPages, heldActivity, p.charge)
	return p.keyPage
}

// discardIfPassed discards the pages if the session has refused the request of the first one after all.
func (e *earlyPages) discardIfPassed(s *Session) {
	if len(*e) > 0 && (*e)[0].request < s.served {
		e.discard(s)
	}
}

// discard drops the pages. They stay charged until the Router has finished.
func (e *earlyPages) discard(s *Session) {
	for _, p := range *e {
		s.env.Backend.Abandon(p.ticket)
		s.account.releasePartAfter(heldPages, p.charge, p.ticket)
	}
	*e = nil
}
