package server

import (
	"errors"

	"weensydb/internal/backend/admission"
	"weensydb/internal/wire"
)

// errReclaimed ends a connection whose unread replies were discarded.
var errReclaimed = errors.New("the client is not reading its replies, and other clients need the memory")

// postpone suspends the session after account.acquire has failed: until its output is sent, which frees
// memory and shows that the client reads, or else until the memory is granted. It returns false
// if the request exceeds the whole budget and must be refused.
func (s *Session) postpone() bool {
	if s.out.unsent() > 0 {
		s.out.flushing = true
		return true
	}
	// Early pages are optional, so the claim must not count them.
	s.routing.pages.discard(&s.account, s.env.Backend)
	received := min(s.in.size(), s.parser.Need()) // the rest belongs to later requests
	queued := s.account.enqueue(received, s.idle.proven, s.wake)
	if queued {
		s.blocked = forMemory
		s.env.Gate.BufferWaits.Add(1)
	}
	return queued
}

// postponeOrRefuse is postpone for an activity that has not begun its reply.
func (s *Session) postponeOrRefuse() {
	postponed := s.postpone()
	if !postponed {
		s.line(wire.ErrNoMemoryGet)
		s.endActivity()
	}
}

// stall returns what the session is waiting for, given that it cannot run now.
func (s *Session) stall() admission.Stall {
	switch {
	case s.out.sendable() > 0:
		return admission.StallReply
	case s.routing.stalled:
		return admission.NotStalled
	case s.blocked == forResult:
		return s.stallOfResult()
	case s.activity != nil && s.blocked != forInput:
		return s.activity.stall(s)
	case s.blocked == forRound, s.blocked == forRequests, s.Stuck():
		return admission.NotStalled
	case s.tx.large():
		return admission.StallTransaction
	case s.in.size() >= smallBuffer, s.account.held[heldActivity] > 0:
		return admission.StallRequest
	}
	return admission.StallIdle
}

// stallOfResult is stall for a request that the backend has.
func (s *Session) stallOfResult() admission.Stall {
	canGiveUp := s.ticket.Cancel != nil && !s.ticket.Done() && !s.routing.shed
	switch {
	case !canGiveUp:
		return admission.NotStalled
	case s.tx.large() || !s.account.holdsLittle(s.in.size()+len(s.op.Value)):
		return admission.StallWait
	case s.routing.window != nil:
		return admission.NotStalled // it could not shrink its buffers
	}
	return admission.StallQueued
}

// report tells the budget what the session holds. A driver calls it before it waits (idle) or lets
// others run.
func (s *Session) report(idle bool) {
	s.publishState(idle)
	a := &s.account
	hasBuffers := s.in.buf != nil || s.out.buf != nil
	hasState := s.tx != nil || s.activity != nil
	hasAccount := a.claim != nil || a.acquired
	if s.blocked == forMemory || !(hasBuffers || hasState || hasAccount) {
		return
	}
	u := admission.Usage{Held: a.total + s.out.stream.loan.Share(), Pin: s.res.Pinned.Ref()}
	if s.activity != nil {
		u.Held += s.activity.shared()
	}
	if u.Held == 0 && !s.out.streaming() {
		s.idle.proven = a.reset(s.idle.proven)
		return
	}
	if idle {
		u.Stall = s.stall()
	}
	if u.Stall == admission.NotStalled && a.claim == nil {
		return
	}
	progressed := a.moved > (u.Held+int64(s.out.stream.size))/admission.ProgressShare
	if progressed {
		a.moved = 0
	}
	s.env.Buffers.Report(a.ownClaim(s.wake), u, progressed)
}

// release gives up the memory of a stalled session at the least cost to its client. The session
// then needs another step, unless the error says that the connection must be closed.
func (s *Session) release() error {
	s.account.claim.Acknowledge()
	stall := s.stall()
	switch stall {
	case admission.NotStalled, admission.StallQueued, admission.StallIdle:
		s.shrink()
		return nil
	case admission.StallTransaction:
		s.tx.fail(&s.account, wire.ErrNoMemory)
	case admission.StallRequest, admission.StallWait:
		s.shed()
	}
	s.account.revoked = true
	s.env.Gate.Reclaimed[stall].Add(1)
	if stall == admission.StallReply {
		return errReclaimed
	}
	return nil
}

// shed fails the current request, which is incomplete or waits for another client.
func (s *Session) shed() {
	switch {
	case s.blocked == forResult:
		s.GiveUp()
		s.routing.shed = true
	case s.activity != nil:
		s.activity.shed(s)
	default:
		s.parser.Shed()
	}
}

// shrink moves input and output to smaller buffers where they fit, and where the current request
// does not depend on the present ones.
func (s *Session) shrink() {
	inUse := s.usesBuffers()
	sparseInput := cap(s.in.buf) > smallBuffer && s.in.size() <= cap(s.in.buf)/2
	if sparseInput && !inUse {
		s.moveInput(s.account.force(heldInput, s.in.size()))
		s.in.full = false
	}
	sparseOutput := cap(s.out.buf) > smallBuffer && s.out.unsent() <= smallBuffer
	if sparseOutput && (!inUse || s.out.streaming()) {
		s.out.replace(s.account.lend(heldOutput, s.out.unsent()))
	}
}
