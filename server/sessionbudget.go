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
	starved   bool             // the claim is in the queue, or its grant has not been collected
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
	n := bufferCost(cap(s.in)) + bufferCost(cap(s.out)) + s.listed + s.stream.cost + s.ahead
	if f := s.following(); f != nil {
		n += f.feed.charged.Load()
	}
	if s.long != nil {
		n += s.long.cost
	}
	if tx := s.tx; tx != nil {
		if n += bufferCost(cap(tx.queue)); tx.batch != nil {
			n += tx.batch.cost
		}
	}
	return n
}

// acquire charges n bytes that the current request cannot do without. If it fails, the caller
// tries again after postpone. It takes no lock, so it may be called with a stripe locked.
func (s *Session) acquire(n int64) bool {
	b := s.env.Buffers.budget()
	switch {
	case n <= s.credit:
		s.credit -= n
	case b.Take(n):
	case !s.tx.large() && b.TakeSmall(n, s.holding()):
	default:
		s.missing = n
		return false
	}
	return true
}

// acquireBuffer is acquire for a buffer of at least n bytes. It returns nil on failure.
func (s *Session) acquireBuffer(n int) []byte {
	if n > maxBuffer {
		s.missing = 0
		return nil
	}
	if !s.acquire(bufferCost(n)) {
		return nil
	}
	s.acquired = s.acquired || n > smallBuffer
	return s.env.Buffers.allocate(n)
}

// postpone suspends the session after acquire has failed: until its output is sent, which frees
// memory and shows that the client reads, or else until the memory is granted. It returns false
// if the request exceeds the whole budget and must be refused.
func (s *Session) postpone() bool {
	if len(s.out) > s.taken {
		s.flushing = true
		return true
	}
	b, need, held := s.env.Buffers.budget(), s.missing, s.holding()
	// Space that is left from earlier requests is no reason to refuse this one.
	unused := bufferCost(cap(s.out)) + bufferCost(cap(s.in)) - bufferCost(len(s.in)-s.begin)
	if s.missing = 0; need == 0 || held-unused+need > b.Limit() {
		return false
	}
	s.starved = true
	s.env.Gate.BufferWaits.Add(1)
	b.Enqueue(s.ownClaim(), admission.Demand{Need: need, Held: held, Proven: s.proven})
	return true
}

// collectGrant ends a wait for memory.
func (s *Session) collectGrant() {
	s.starved = false
	s.credit += s.claim.Collect()
}

func (s *Session) ownClaim() *admission.Claim {
	if s.claim == nil {
		s.claim = &admission.Claim{Wake: s.wake, Interrupt: s.interrupt}
	}
	return s.claim
}

// stall returns what the session is waiting for, given that it cannot run now.
func (s *Session) stall() admission.Stall {
	switch {
	case s.sendable() > 0:
		return admission.StallReply
	case s.waiting && s.ticket.Cancel != nil && !s.ticket.Done():
		if !s.acquired && !s.tx.large() && len(s.in)-s.begin+len(s.op.Value) <= smallBuffer && s.holding() <= 3*deskSize {
			if s.window != nil {
				return admission.NotStalled // it could not shrink its buffers
			}
			return admission.StallQueued
		}
		return admission.StallWait
	case s.transfer != nil && s.transfer.queued.Load():
		if !s.acquired && len(s.in)-s.begin <= smallBuffer && s.holding() <= 3*deskSize {
			return admission.StallQueued
		}
		return admission.StallWait
	case s.waiting || s.asking || s.transfer != nil || s.Stuck():
		return admission.NotStalled
	case s.tx.large():
		return admission.StallTransaction
	case len(s.in)-s.begin >= smallBuffer, s.long != nil && s.long.cost > 0:
		return admission.StallRequest
	}
	return admission.StallIdle
}

// report tells the budget what the session holds. A driver calls it before it waits (blocked) or
// lets others run.
func (s *Session) report(blocked bool) {
	s.publishState(blocked)
	if s.starved || s.claim == nil && s.in == nil && s.out == nil && s.tx == nil && s.listed == 0 && !s.acquired {
		return
	}
	u := admission.Usage{Held: s.holding(), Pin: s.res.Pinned.Ref()}
	if u.Held == 0 && !s.streaming() {
		if s.claim != nil {
			s.env.Buffers.budget().Withdraw(s.claim, !s.revoked)
		}
		if s.revoked {
			s.proven = 0
		} else if s.acquired && s.proven < math.MaxUint8 {
			s.proven++
		}
		s.claim, s.acquired, s.revoked, s.moved = nil, false, false, 0
		return
	}
	if blocked {
		u.Stall = s.stall()
	}
	if u.Stall == admission.NotStalled && s.claim == nil {
		return
	}
	progressed := s.moved > (u.Held+int64(s.stream.size))/admission.ProgressShare
	if progressed {
		s.moved = 0
	}
	s.env.Buffers.budget().Report(s.ownClaim(), u, progressed)
}

// mustRelease reports whether the driver has to call release.
func (s *Session) mustRelease() bool { return s.claim != nil && s.claim.Revoked() }

// release gives up the memory of a stalled session at the least cost to its client. The session
// then needs another step, unless the error says that the connection must be closed.
func (s *Session) release() error {
	s.claim.Acknowledge()
	reason := s.stall()
	switch reason {
	case admission.NotStalled, admission.StallQueued, admission.StallIdle:
		s.shrink()
		return nil
	case admission.StallRequest:
		if s.long == nil {
			s.parser.Shed()
		} else if !s.long.running {
			s.failLongGet(wire.ErrNoMemoryGet)
		}
	case admission.StallTransaction:
		s.failTransaction(max(1, s.tx.commands), wire.ErrNoMemory)
	case admission.StallWait:
		s.GiveUp()
		if s.transfer != nil && s.env.backups.withdraw(s.transfer) {
			s.transfer.Fail(errManyBackups)
		}
	}
	s.revoked = true
	s.env.Gate.Reclaimed[reason].Add(1)
	if reason == admission.StallReply {
		return errReclaimed
	}
	return nil
}

// shrink moves input and output to smaller buffers where they fit, and where the current request
// does not depend on the present ones.
func (s *Session) shrink() {
	b := s.env.Buffers
	if rest := len(s.in) - s.begin; cap(s.in) > smallBuffer && !s.pointed() && rest <= cap(s.in)/2 {
		s.moveInput(b.force(rest))
		s.inFull = false
	}
	if rest := len(s.out) - s.taken; cap(s.out) > smallBuffer && (!s.pointed() || s.streaming()) && rest <= smallBuffer {
		s.replaceOutput(b.lend(rest))
	}
}

// dropClaim ends a wait for memory, if there is one, when the session ends.
func (s *Session) dropClaim() {
	if s.claim != nil {
		s.env.Buffers.budget().Withdraw(s.claim, false)
		s.claim, s.starved = nil, false
	}
}
