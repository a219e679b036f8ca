package server

import (
	"weensydb/internal/backend"
	"weensydb/internal/wire"
)

// The server ends a session in one of two ways: a handover lets it complete what it has begun, and
// an abort does not.

// leaving reports whether the session must not begin another request.
func (s *Session) leaving() bool {
	return s.env.resigned.Load() || s.client != nil && s.client.dismissed.Load()
}

// leave ends the session in a handover, unless a request has to be completed first.
func (s *Session) leave() {
	switch {
	case s.blocked == forResult:
		s.leaveWait()
	case s.pending, s.routing.executedAhead():
	case s.activity != nil && s.activity.executing():
		s.activity.leave(s)
	case expectsQuietWrite(s):
	default:
		s.leaveBetweenRequests()
	}
}

// leaveWait gives up the wait of op. It ends the session if that has had no effect, and no part of a reply.
func (s *Session) leaveWait() {
	s.GiveUp()
	if !s.ticket.Done() {
		return
	}
	s.ticket.Collect(&s.op, &s.res)
	inVain := backend.WaitedInVain(&s.op, &s.res)
	if inVain && !s.laterKey && !s.routing.hasResults() { // the leader has then refused any chained window
		s.blocked = notBlocked
		s.routing.cancel(s)
		noteLostRequest(s)
		s.sayNotLeader(wire.ErrNotLeader)
	}
}

func (s *Session) leaveBetweenRequests() {
	if s.misreadsNextError() {
		s.sayNotLeader("")
		return
	}
	s.req = wire.Request{} // the line does not answer the previous request
	s.sayNotLeader(wire.ErrNotLeader)
}

// noLeader ends the session after a request that the Router has not executed. There is no last line
// in the middle of a reply.
func (s *Session) noLeader(midReply bool) {
	switch {
	case midReply:
		s.sayNotLeader("")
	case s.idle.newest == 0 && !s.leaving():
		s.sayNotLeader(wire.ErrNoLeader)
	default:
		s.sayNotLeader(wire.ErrNotLeader)
	}
}

// sayNotLeader ends the session with line, which may be empty.
func (s *Session) sayNotLeader(line string) {
	unansweredEffects := s.idle.unanswered || s.routing.executedAhead()
	switch {
	case s.binary() && s.leaving() && !s.idle.pooled(): // its library can repeat the request on another node
		line = ""
	case line != "" && unansweredEffects:
		line = wire.ErrOutcome
	}
	s.hangUp(line)
}

// hangUp ends the session with line, which may be empty, as the reply to req.
func (s *Session) hangUp(line string) {
	if line != "" && !s.misreadsError() {
		s.out.forceRoom(replyRoom)
		s.line(line)
		s.mark(0)
	}
	s.env.noteLostWrites(unparsedWrites(s))
	s.ending = true
	if s.client != nil {
		s.client.dismissed.Store(true) // its driver waits longer before it closes
	}
}

// interrupt ends the request in progress, and the session, because the user has lost rights.
func (s *Session) interrupt() {
	if s.activity != nil {
		stopped := s.activity.stop(s, stopRights)
		if stopped {
			return
		}
	}
	s.abort()
}

// abort ends the session at once. It discards the replies whose barriers are not stable, because
// they may never be.
func (s *Session) abort() {
	if s.ending && len(s.out.marks) == 0 {
		return // all that is left may be sent
	}
	if s.activity != nil {
		s.activity.stop(s, stopUnavailable)
	}
	s.settle()
	submitted := s.blocked == forResult
	answering := submitted || s.inProgress()
	awaitsSource := s.blocked == forSource || s.activity != nil && !s.activity.ready(s)
	awaitsReply := s.Waiting() || awaitsSource
	routed := s.routing.executedAhead() || submitted && s.env.router != nil
	unknown := s.unconfirmed() || awaitsReply || routed

	if s.env.router != nil && (s.blocked == forRound || s.pending) {
		noteLostRequest(s)
	}
	s.env.noteLostWrites(unparsedWrites(s))
	s.cancelWork()
	if !s.out.streamReady() && !submitted {
		s.endStream()
	}
	s.blocked = notBlocked
	s.ending = true
	discarded := s.out.discardBlocked()
	if unknown && !s.out.muted {
		s.outcomeUnknown(discarded, answering)
	}
	s.out.free = s.out.end()
}

// loseTerm is called when results of the session can no longer be confirmed, and no keptWrites of it are left. It goes
// on if those were its only such results. Otherwise it ends with an unknown outcome, unless its client may be sending
// more quiet writes. It is then muted, and executes only those.
func (r *routing) loseTerm(s *Session) {
	// A meta or binary request shows its success by its silence, but the next leader may have found otherwise.
	hidesResults := s.idle.quiet != onlyNoReply || s.binary() || s.laterKey || s.out.muted
	lost := s.env.kept.lostRound.Load() > s.out.stable
	unaware := len(s.out.marks) == 0 && s.idle.quiet != neverQuiet && !s.inProgress()
	switch {
	case r.cutOff:
	case s.ending, s.activity != nil && !s.req.NoReply:
		s.abort()
	case len(s.out.marks) == 0 && !hidesResults && !lost:
	case unaware, s.inProgress() && quietWrite(s), unparsedWrites(s) > 0:
		r.cutOff = true
		if !s.out.streamReady() {
			s.endStream()
		}
		s.out.discardBlocked()
		s.out.muted, s.out.mutedAt, s.out.unaware = true, s.out.end(), unaware
	default:
		s.abort()
	}
	if s.blocked == forRound { // that round will never complete the ticket
		ticket := backend.NewTicket(s.wake)
		ticket.Impatient, ticket.Journey = s.ticket.Impatient, s.ticket.Journey
		s.ticket = ticket
		ticket.Complete()
	}
}

// outcomeUnknown reports that the log has failed with requests in flight. The error takes the
// place of the first discarded reply, or else answers the latest request.
func (s *Session) outcomeUnknown(discarded []byte, answering bool) {
	var misread bool
	switch {
	case len(discarded) > 0:
		misread = s.misreadsErrorFor(discarded)
	case answering:
		misread = s.misreadsError()
	default:
		misread = s.misreadsNextError()
	}
	if misread {
		return
	}
	if s.binary() && wire.IsPacket(discarded) {
		s.parser.Packet = wire.PacketOf(discarded)
	}
	s.out.forceRoom(replyRoom)
	s.line(wire.ErrOutcome)
}
