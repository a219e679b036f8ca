package server

import (
	"errors"
	"math"

	"weensydb/internal/admission"
	"weensydb/wire"
)

// account is a session's state in the buffer budget.
type account struct {
	claim     *admission.Claim // or nil
	interrupt func()           // see admission.Claim
	missing   int64            // bytes that acquire last failed to get
	credit    int64            // bytes granted and not yet used; refunded at the end of the step
	moved     int64            // bytes received and sent since the last progress
	acquired  bool             // a large request is under way
	proven    uint8            // how many large requests have completed; see admission.Demand
	revoked   bool             // memory was reclaimed since the session last held none
}

// errReclaimed ends a connection whose unread replies were discarded.
var errReclaimed = errors.New("the client is not reading its replies, and other clients need the memory")

// holding returns how many bytes the session is charged.
func (s *Session) holding() int64 {
	n := bufferCost(cap(s.in.buf)) + bufferCost(cap(s.out.buf)) + s.out.stream.cost
	n += s.routing.holding() + s.tx.holding()
	if s.activity != nil {
		n += s.activity.holding()
	}
	return n
}

// acquire charges n bytes that the current request cannot do without. If it fails, the caller
// tries again after postpone. It takes no lock, so it may be called with a stripe locked.
func (s *Session) acquire(n int64) bool {
	b := s.env.Buffers.budget()
	switch {
	case n <= s.account.credit:
		s.account.credit -= n
	case b.Take(n):
	case !s.tx.large() && b.TakeSmall(n, s.holding()):
	default:
		s.account.missing = n
		return false
	}
	return true
}

// acquireUpTo is acquire for memory that is never a reason to refuse a request. It takes the rest of the
// whole budget if n exceeds that, and returns what it has charged.
func (s *Session) acquireUpTo(n int64) (acquired int64, ok bool) {
	n = max(0, min(n, s.env.Buffers.Limit()-s.holding()))
	return n, s.acquire(n)
}

// acquireBuffer is acquire for a buffer of at least n bytes. It returns nil on failure.
func (s *Session) acquireBuffer(n int) []byte {
	if n > maxBuffer {
		s.account.missing = 0
		return nil
	}
	if !s.acquire(bufferCost(n)) {
		return nil
	}
	s.account.acquired = s.account.acquired || n > smallBuffer
	return s.env.Buffers.allocate(n)
}

// postpone suspends the session after acquire has failed: until its output is sent, which frees
// memory and shows that the client reads, or else until the memory is granted. It returns false
// if the request exceeds the whole budget and must be refused.
func (s *Session) postpone() bool {
	if s.out.unsent() > 0 {
		s.out.flushing = true
		return true
	}
	a, b := &s.account, s.env.Buffers.budget()
	demand := admission.Demand{Need: a.missing, Held: s.holding(), Proven: a.proven}
	a.missing = 0
	// Space that is left from earlier requests is no reason to refuse this one.
	unused := bufferCost(cap(s.out.buf)) + bufferCost(cap(s.in.buf)) - bufferCost(s.in.size())
	if demand.Need == 0 || demand.Held-unused+demand.Need > b.MaxRequest() {
		return false
	}
	s.blocked = forMemory
	s.env.Gate.BufferWaits.Add(1)
	b.Enqueue(a.ownClaim(s.wake), demand)
	return true
}

// postponeOrRefuse is postpone for an activity that has not begun its reply.
func (s *Session) postponeOrRefuse() {
	postponed := s.postpone()
	if !postponed {
		s.line(wire.ErrNoMemoryGet)
		s.endActivity()
	}
}

func (a *account) ownClaim(wake func()) *admission.Claim {
	if a.claim == nil {
		a.claim = &admission.Claim{Wake: wake, Interrupt: a.interrupt}
	}
	return a.claim
}

// collectGrant ends a wait for memory.
func (a *account) collectGrant() { a.credit += a.claim.Collect() }

func (a *account) refundCredit(b *Buffers) {
	b.refund(a.credit)
	a.credit = 0
}

// mustRelease reports whether the driver has to call Session.release.
func (a *account) mustRelease() bool { return a.claim != nil && a.claim.Revoked() }

// reset is called when the session holds nothing any more.
func (a *account) reset(b *Buffers) {
	if a.claim != nil {
		b.budget().Withdraw(a.claim, !a.revoked)
		a.claim = nil
	}
	if a.revoked {
		a.proven = 0
	} else if a.acquired && a.proven < math.MaxUint8 {
		a.proven++
	}
	a.acquired, a.revoked = false, false
	a.moved = 0
}

// refundAfter refunds n bytes when the backend has completed t, for a session that ends earlier.
func (b *Buffers) refundAfter(t *Ticket, n int64) {
	if n > 0 {
		t.Finally(func() { b.refund(n) })
	}
}

// dropClaim withdraws the claim, if there is one, when the session ends.
func (a *account) dropClaim(b *Buffers) {
	if a.claim != nil {
		b.budget().Withdraw(a.claim, false)
		a.claim = nil
	}
}

// stall returns what the session is waiting for, given that it cannot run now.
func (s *Session) stall() admission.Stall {
	switch {
	case s.out.sendable() > 0:
		return admission.StallReply
	case s.blocked == forResult:
		return s.stallOfResult()
	case s.activity != nil && s.blocked != forInput:
		return s.activity.stall(s)
	case s.blocked == forRound, s.blocked == forRequests, s.Stuck():
		return admission.NotStalled
	case s.tx.large():
		return admission.StallTransaction
	case s.in.size() >= smallBuffer, s.activity != nil && s.activity.holding() > 0:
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
	case s.tx.large() || !s.holdsLittle(len(s.op.Value)):
		return admission.StallWait
	case s.routing.window != nil:
		return admission.NotStalled // it could not shrink its buffers
	}
	return admission.StallQueued
}

// holdsLittle reports whether a waiting request with a value of so many bytes needs only small buffers.
func (s *Session) holdsLittle(value int) bool {
	smallInput := !s.account.acquired && s.in.size()+value <= smallBuffer
	needed := s.holding() - s.routing.chain.holding() // a chain takes only memory that is plentiful
	return smallInput && needed <= 3*deskSize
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
	u := admission.Usage{Held: s.holding(), Pin: s.res.Pinned.Ref()}
	if u.Held == 0 && !s.out.streaming() {
		a.reset(s.env.Buffers)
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
	s.env.Buffers.budget().Report(a.ownClaim(s.wake), u, progressed)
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
		s.tx.fail(s.env.Buffers, wire.ErrNoMemory)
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
	b, inUse := s.env.Buffers, s.usesBuffers()
	sparseInput := cap(s.in.buf) > smallBuffer && s.in.size() <= cap(s.in.buf)/2
	if sparseInput && !inUse {
		s.moveInput(b.force(s.in.size()))
		s.in.full = false
	}
	sparseOutput := cap(s.out.buf) > smallBuffer && s.out.unsent() <= smallBuffer
	if sparseOutput && (!inUse || s.out.streaming()) {
		s.out.replace(b.lend(s.out.unsent()))
	}
}
