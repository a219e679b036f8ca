package server

import (
	"iter"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission/order"
)

// A write enters the node when its session submits it. Unless it executes at once, the session takes an order.Place
// for it and for the requests that have been read with it. Other clients may then be waiting for this session, so it
// must not wait for its own client: it holds its output back until it has left the Place, or passed it to the Router.
type entry struct {
	fresh   bool // op has not been submitted before
	resent  bool // req has a stamp, and an earlier copy of it may have been executed
	writes  bool // the last op that was submitted is a write
	size    int  // of the request, in bytes
	covered int  // so many more bytes of input have their keys in the Place

	refusal *backend.Status // explains a result of backend.BreaksRule
}

func (s *Session) journey() *backend.Journey { return &s.ticket.Journey }

// dispatch passes op to the engine or the Router, unless it is refused or has to wait first.
func (e *entry) dispatch(s *Session) reason {
	e.writes = backend.Writes(&s.op)
	switch refusal := s.rules.Check(&s.op); {
	case refusal != nil && !s.routing.executedAhead(): // otherwise a scout has accepted it
		e.refusal = refusal
		return notSent(&s.res, backend.BreaksRule)
	case (e.fresh || s.in.eof && !e.writes) && e.refuses(s): // a get of a large value is sent twice
		backend.Refuse(s.env.Gate, &s.op, &s.res)
		return notBlocked
	case s.env.router != nil:
		return s.routing.route(s)
	case !e.writes:
	case e.preceded(s) && !e.place(s).Await(s.ticket.Complete), e.awaitsShare(s):
		return forRound
	}
	return resultOrWait(s.env.Backend.Execute(&s.op, &s.res, s.ticket))
}

// preceded reports whether an earlier write that shares a key with op is unfinished.
func (e *entry) preceded(s *Session) bool {
	if place := s.journey().Place; place != nil {
		return !place.Await(nil)
	}
	return backend.Preceded(&s.env.Gate.Order, &s.op)
}

// place returns the session's Place, which it takes for the write op if necessary.
func (e *entry) place(s *Session) *order.Place {
	if s.journey().Place != nil {
		return s.journey().Place
	}
	keys, covered := backend.AppendKeys(nil, &s.op), 0
	if s.tx == nil && s.activity == nil && windowed(s.req.Op) {
		for scout, end := range scoutAhead(s) {
			keys, covered = backend.AppendKeys(keys, &scout.op), end
			if len(keys) >= backend.MaxWindow {
				break
			}
		}
	}
	e.enter(s, keys, "", covered)
	return s.journey().Place
}

// enter takes a Place, as order.Queue.Enter does.
func (e *entry) enter(s *Session, keys []string, prefix string, covered int) {
	s.journey().Place = s.env.Gate.Order.Enter(keys, prefix)
	e.covered = covered
	s.account.set(heldPlace, int64(max(0, len(keys)*order.KeyCost+covered-smallBuffer)))
}

// leavePlace gives up the session's Place, if it has one.
func (e *entry) leavePlace(s *Session) {
	s.routing.quietRun.finish(s.env)
	s.journey().Detach().Leave()
	s.out.held = false
}

// endTurn keeps the session's Place only if nothing but the node can delay its next turn.
func (e *entry) endTurn(s *Session, want Want) {
	s.out.held = s.journey().Place != nil
	if s.out.held && want != WantTurn && (want != WantInput || !e.waitsInOrder(s)) {
		e.leavePlace(s)
	}
	if s.blocked == notBlocked && s.account.held[heldPlace] != 0 {
		s.account.release(heldPlace)
	}
}

// waitsInOrder reports whether the session waits for the log or for earlier writes.
func (e *entry) waitsInOrder(s *Session) bool {
	return s.blocked == forRound || s.blocked == forResult && backend.WaitsForRoom(s.ticket)
}

// scoutAhead yields a scout at each op that follows the session's, as long as those could share a window, and the
// length of the input up to the end of its request.
func scoutAhead(s *Session) iter.Seq2[*Session, int] {
	return func(yield func(*Session, int) bool) {
		scout := newScout(s)
		defer recycleScout(scout)
		for end := 0; ; {
			if !scout.advanceKey() {
				n, ok := scout.parser.Next(s.in.rest()[end:], &scout.req)
				if !ok || !windowed(scout.req.Op) || !scout.permitted() {
					return
				}
				scout.plan(backend.Origin)
				end += n
			}
			if !yield(scout, end) {
				return
			}
		}
	}
}
