package server

import "weensydb/internal/backend/admission"

// An activity is a request that takes several steps, such as a listing, a backup or a watch. A
// session has at most one, and parses no other request until it has ended.
//
// To add one, define a type with its state, embed basicActivity, write step, and pass it to
// Session.start. The state must not point into the session's buffers, which may move between steps.
//
// An activity may execute requests of its own, and takes its next step when they are answered. Their
// windows include nothing from the input, and it ends the reply to a get itself; see nextKey.
type activity interface {
	// step does a bounded amount of work. The output has room for a line. The step may call
	// Session.endActivity, or block the session. Otherwise it is repeated.
	step(s *Session)

	// ready reports whether a step can do anything. If not, the session is blocked forSource, and the
	// activity must see to it that the session is woken.
	ready(s *Session) bool

	// executing reports whether the request has been authorized, and can have had an effect or a part of
	// its reply. If not, the session counts as being between two requests, and leave and stop are not needed.
	executing() bool

	// leave is called before each step while the node hands its clients over. It ends the session,
	// or does nothing if the reply must be completed first.
	leave(s *Session)

	// stop is called when the storage has failed or the user has lost rights. It may end the activity
	// and the session in a way of its own, and reports whether it has. If not, it must do nothing.
	stop(s *Session, cause stopCause) bool

	// close ends the activity's background work and frees its buffers. It is called once, however the
	// activity ends. Session.endActivity then releases whatever is still charged to heldActivity.
	close(s *Session)

	// shared returns the activity's share of memory that is charged to no session, in bytes.
	shared() int64

	// stall classifies a wait other than forInput for the buffer budget.
	stall(s *Session) admission.Stall

	// shed fails the request to free memory, after a stall of the kind StallRequest or StallWait. A wait
	// forInput is a StallRequest if anything is charged to heldActivity.
	shed(s *Session)
}

// basicActivity has the defaults: the activity holds nothing, and completes its reply in a handover.
type basicActivity struct{}

func (basicActivity) ready(*Session) bool            { return true }
func (basicActivity) executing() bool                { return true }
func (basicActivity) leave(*Session)                 {}
func (basicActivity) stop(*Session, stopCause) bool  { return false }
func (basicActivity) close(*Session)                 {}
func (basicActivity) shared() int64                  { return 0 }
func (basicActivity) stall(*Session) admission.Stall { return admission.NotStalled }
func (basicActivity) shed(*Session)                  {}

// start makes a the session's activity. Its first step follows in the same turn, if workLeft allows.
func (s *Session) start(a activity) {
	if s.activity != nil {
		panic("server: a session has started a second activity")
	}
	s.activity = a
}

func (s *Session) stepActivity() {
	if !s.activity.ready(s) {
		s.blocked = forSource
		return
	}
	s.activity.step(s)
	s.mark(0)
	s.workLeft--
}

// endActivity closes the activity, if there is one, and ends its wait. While the ticket is in use,
// only a session that ends may call it.
func (s *Session) endActivity() {
	a := s.activity
	if a == nil {
		return
	}
	s.activity = nil
	if s.blocked == forTicket {
		s.account.releaseAfter(heldActivity, s.ticket)
		s.env.Backend.Abandon(s.ticket)
	}
	switch s.blocked {
	case forTicket, forSource, forInput:
		s.blocked = notBlocked
	}
	a.close(s)
	if s.client != nil && !s.ending {
		s.client.watching.Store(false)
	}
	s.account.release(heldActivity)
}
