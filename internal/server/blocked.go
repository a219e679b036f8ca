package server

// A reason says what a session waits for before it can execute anything more. Unsent output is not
// among them: it can accumulate during any wait, and output.full limits it.
//
// canResume says when each wait ends, and resume what happens then. Session.stall classifies it for the
// buffer budget.
type reason uint8

const (
	notBlocked reason = iota

	forResult   // the backend has op, and completes the ticket
	forRound    // earlier results must be confirmed, or earlier writes of others finished; that completes the ticket
	forRequests // more requests are expected to join the next window; see gathering
	forMemory   // the account has a claim in the queue of the buffer budget
	forPassword // a password is being hashed, and the login is parsed again afterwards

	// Only an activity has these, and they end with it. It may have the others too.
	forTicket // it has passed the ticket to a query or a goroutine
	forSource // its method ready has returned false
	forInput  // it needs the rest of its request, and tries again in the next turn
)

// canResume reports whether the wait has ended.
func (s *Session) canResume() bool {
	switch s.blocked {
	case forResult, forRound, forTicket:
		return s.ticket.Done()
	case forRequests:
		return s.routing.gatherWait.over(&s.in)
	case forMemory:
		return s.account.claim.Granted()
	case forPassword:
		return s.login.attempt.Done()
	case forSource:
		return s.activity.ready(s)
	case forInput:
		return false
	}
	return true
}

// resume takes the outcome of a wait that has ended. The output has room for a line.
func (s *Session) resume() {
	ended := s.blocked
	s.blocked = notBlocked
	s.meter.forwarding.stop()
	s.routing.prove(s.idle.term)
	switch ended {
	case forResult:
		s.collect()
	case forRequests:
		s.idle.gathering.endWait(s.routing.gatherWait)
		s.routing.gatherWait = nil
	case forMemory:
		s.account.collectGrant()
	}
}

// Waiting reports whether a request waits for a condition.
func (s *Session) Waiting() bool {
	return s.routing.stalled || s.blocked != notBlocked && s.blocked != forInput && !s.canResume()
}

// GiveUp ends the wait for a lock or a message, if there is one, before its time.
func (s *Session) GiveUp() {
	if s.blocked == forResult {
		s.env.Backend.Abandon(s.ticket)
	}
}

// mayWaitLong reports whether op asks to wait for a lock or a message. Such a request is a copy, and
// keeps no buffer: see planCoordination.
func (s *Session) mayWaitLong() bool { return s.op.Lock != nil && s.op.Lock.Wait > 0 }

// queued reports whether the request is in the queue of a lock or a mailbox.
func (s *Session) queued() bool {
	return s.blocked == forResult && s.op.Lock != nil && s.op.Lock.Waits
}
