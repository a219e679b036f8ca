package server

import (
	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/storage/store"
)

// routing is a session's state on a member of a cluster. The session stays on its node. While that
// node leads, it executes requests directly; otherwise it sends them through the backend.Router.
type routing struct {
	direct     bool          // the session has entered its term for this turn
	proof      backend.Proof // for this turn, in which no further input arrives
	relative   bool          // the TTLs in op count from backend.Origin
	delayed    bool          // a window has waited for a leader since the input was last empty
	stalled    bool          // it executes nothing in this turn, because keptWrites are being sent again
	cutOff     bool          // it is muted, and executes only quiet writes; see loseTerm
	shed       bool          // the wait of op has been given up to free memory
	quietRun   keptRun       // empty between turns
	window     *window       // from when it is sent until its last result is used; otherwise nil
	chain      chain         // the windows that were sent after window
	pages      earlyPages    // the listings that were sent after the current one
	gatherWait *gatherWait   // while the session is blocked forRequests
}

// db returns the Backend whose barriers the session uses.
func (s *Session) db() backend.Backend {
	if s.idle.term != nil {
		return s.idle.term
	}
	return s.env.Backend
}

// now reads the wall clock, in Unix ms.
func (e *env) now() int64 {
	if e.router != nil {
		return e.router.Clock()
	}
	return e.Backend.Now()
}

// origin returns the time from which the TTLs of a new request count.
func (r *routing) origin(e *env, now int64) int64 {
	r.relative = e.router != nil && !r.direct
	if r.relative {
		return backend.Origin
	}
	return now
}

// enterTerm begins a turn. A session drops a term that has ended once all of its results are confirmed,
// or when that can no longer happen and its quiet writes have been sent again.
func (r *routing) enterTerm(s *Session) {
	r.stalled = false
	if s.idle.term != nil {
		if s.idle.term == s.env.router.Term() { // a restore withholds a term that has not ended
			r.tryEnter(s.idle.term)
		}
		if r.direct {
			return
		}
		deposed := chans.IsClosed(s.idle.term.CutOff) // read first: after that, no further round completes
		s.settle()
		if s.unconfirmed() {
			r.stalled = deposed && s.idle.quiet != neverQuiet && s.env.kept.hasUpTo(s.idle.newest)
			if !deposed || r.stalled {
				return
			}
			r.loseTerm(s)
		}
		s.idle.newest = min(s.idle.newest, backend.Confirmed)
		s.out.stable = backend.Confirmed
	}
	s.idle.term = s.env.router.Term()
	if s.idle.term != nil {
		r.tryEnter(s.idle.term)
	}
}

func (r *routing) tryEnter(term *backend.Term) {
	r.direct = term.Enter()
	r.prove(term)
}

// prove reads the lease's clock once for a whole pipeline. It is called again after each wait, because
// the reads that follow must take effect after the request that has waited.
func (r *routing) prove(term *backend.Term) {
	if r.direct {
		r.proof = term.Reader.Prove(0)
	}
}

// leaveTerm ends a turn.
func (r *routing) leaveTerm(s *Session) {
	r.quietRun.finish(s.env)
	r.chain.endTurn(s)
	r.pages.endTurn(s)
	if r.direct {
		r.direct = false
		s.idle.term.Leave()
	}
	if r.window.usedUp() && !s.usesBuffers() {
		s.idle.gathering.noteWindow(r.window.Count, false, s.now())
		r.endWindow(s)
	}
	r.delayed = r.delayed && s.more()
}

// route is Backend.Execute for the session's op. It returns notBlocked if res has the result.
func (r *routing) route(s *Session) reason {
	if r.hasResults() && !r.window.Skipped {
		executed := r.window.takeResult(s)
		if executed {
			return notBlocked
		}
	}
	if r.window.usedUp() {
		s.idle.gathering.noteWindow(r.window.Count, r.chain.empty(), s.now())
		r.endWindow(s)
	}
	if r.window == nil && !r.chain.empty() {
		r.chain.advance(s)
		return forResult
	}
	if r.cutOff && !quietWrite(s) {
		return notSent(&s.res, backend.Dropped)
	}
	if r.abandoned(s) && backend.HasEffects(&s.op) && !s.finishingReply() && !quietWrite(s) {
		return notSent(&s.res, backend.NoLeader)
	}
	forwarded := !r.direct || r.relative
	if !forwarded && !r.needsRouter(s) {
		if s.entry.writes && s.entry.awaitsShare(s) {
			return forRound
		}
		done, executed := s.idle.term.Try(r.proof, &s.op, &s.res, s.ticket)
		if executed {
			if done && (s.entry.writes || s.req.Meta.Quiet) && s.quiet() {
				r.quietRun.add(s)
			}
			return resultOrWait(done)
		}
		forwarded = s.idle.term.Forwards(&s.res)
		if s.res.Status == store.Elsewhere && s.tx == nil && windowed(s.req.Op) {
			s.plan(backend.Origin) // its TTL counts by the owner's clock
			r.relative = true
		}
	}
	blocked := r.send(s)
	if forwarded && blocked != notBlocked {
		s.meter.forwarding.start()
	}
	return blocked
}

// needsRouter reports whether a leader must not execute op directly. The Router lets a write follow earlier ones, and
// a quiet one wait for memory, which keptWrites cannot.
func (r *routing) needsRouter(s *Session) bool {
	if !s.entry.writes {
		return false
	}
	return s.entry.preceded(s) || s.env.Buffers.Exhausted() && s.quiet()
}

// send passes the session's op to the Router, if possible in a window with the requests that follow it.
func (r *routing) send(s *Session) reason {
	if r.awaitsRound(s, &s.op) {
		return r.awaitRound(s)
	}
	hasMemory := r.acquire(s)
	if !hasMemory {
		return notSent(&s.res, store.NoRoom)
	}
	skippedInWindow := r.window != nil
	if s.tx != nil || !windowed(s.req.Op) || skippedInWindow {
		if s.entry.writes {
			s.entry.place(s)
		}
		s.journey().Quiet = s.tx == nil && quietWrite(s)
		s.journey().Deadline = s.idle.deadline()
		done := s.env.router.Execute(&s.op, &s.res, s.ticket)
		if done {
			s.account.release(heldRequests)
		}
		return resultOrWait(done)
	}
	r.window = newWindow(s)
	mayGrow := r.window.addFollowing(s)
	if mayGrow && !s.in.eof && !s.laterKey && s.journey().Place == nil {
		r.gatherWait = s.idle.gathering.wait(s, r.window.Count)
		if r.gatherWait != nil {
			r.endWindow(s)
			s.account.release(heldRequests)
			return forRequests
		}
	}
	if r.window.Writes && s.journey().Place == nil {
		s.entry.enter(s, r.window.keys, "", r.window.following)
	}
	r.window.Place = s.journey().Detach()
	r.window.open = mayGrow && s.activity == nil
	r.window.send(s)
	return forResult
}

// acquire gets the memory for sending op. If that fails, the caller tries again after postpone.
func (r *routing) acquire(s *Session) bool {
	need := s.ticket.Need // the last attempt has found a larger value than it could return
	if need > 0 && s.room(need) == nil {
		return false
	}
	size := backend.RequestBytes(&s.op)
	if size <= smallBuffer {
		return true
	}
	return s.account.acquireUpTo(heldRequests, int64(size))
}

// cancel drops the windows and pages of a session that will execute nothing more. What the Router still has stays
// charged until it has finished.
func (r *routing) cancel(s *Session) {
	s.account.releaseAfter(heldRequests, s.ticket)
	r.chain.discard(&s.account, s.env.Backend)
	r.pages.discard(&s.account, s.env.Backend)
	r.endWindow(s)
}

// notSent makes res the result of a request that the session refuses to send.
func notSent(res *store.Result, status store.Status) reason {
	res.Outcome = store.Outcome{Status: status}
	res.Position = 0
	return notBlocked
}

// abandoned reports whether the client has disconnected while its requests waited for a leader, or gets no more
// replies. It may repeat them elsewhere, so no further write that has a reply is sent.
func (r *routing) abandoned(s *Session) bool { return r.delayed && s.in.eof || r.cutOff }

// awaitsRound reports whether op must wait for the direct results before it. Another leader could execute
// it, and lose those. A read of another shard goes ahead, so that a get takes one round for all shards.
func (r *routing) awaitsRound(s *Session, op *store.Request) bool {
	if !s.unconfirmed() {
		return false
	}
	readsOtherShard := r.direct && !backend.HasEffects(op) && s.env.router.Sharded()
	return !readsOtherShard
}

// awaitRound begins the wait for the direct results. It ends the turn, because the ticket may be
// complete already, and only the next turn looks at the term again.
func (r *routing) awaitRound(s *Session) reason {
	s.idle.term.WhenStable(s.idle.newest, s.ticket.Complete)
	s.workLeft = 0
	return forRound
}

// noteResult is called when the session has collected a result from its ticket.
func (r *routing) noteResult(s *Session) {
	r.delayed = r.delayed || s.ticket.Delayed
	r.shed = false
	s.account.release(heldRequests)
	if r.window != nil {
		s.account.set(heldResults, int64(max(0, r.window.Left()-smallBuffer)))
		r.chain.discardIfBroken(r.window, &s.account, s.env.Backend)
	}
}

// noteAnswered is called when op has its final result. The next one comes from the window again.
func (r *routing) noteAnswered() {
	if r.window != nil {
		r.window.Skipped = false
	}
}

// retryInShutdown arranges that a key of a get that found no leader is sent again by itself, and
// reports whether it has.
func (r *routing) retryInShutdown(s *Session) bool {
	retry := s.finishingReply()
	if retry && r.window != nil {
		r.window.Skipped = true
	}
	return retry
}

// executedAhead reports whether requests that the session has yet to parse may have been executed.
func (r *routing) executedAhead() bool { return r.hasResults() || !r.chain.empty() }

func (r *routing) hasResults() bool { return r.window != nil && r.window.Left() > 0 }

// endWindow drops the window, if there is one.
func (r *routing) endWindow(s *Session) {
	w := r.window
	if w == nil {
		return
	}
	r.window = nil
	r.chain.discardIfBroken(w, &s.account, s.env.Backend)
	s.account.release(heldResults)
	if s.blocked != forResult { // otherwise the Router may still have it
		w.recycle()
		s.res.Value = nil
	}
}

// finishingReply reports whether op continues a reply that a stopping node can still complete. A shutdown
// ends the input and abandons the window as if the client had left, which must not cut off a gat.
func (s *Session) finishingReply() bool {
	canRoute := s.env.router != nil && s.laterKey && s.leaving()
	return canRoute && s.env.router.Connected()
}
