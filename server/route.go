package server

import (
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storeop"
	"weensydb/store"
	"weensydb/wire"
)

// routing is a session's state on a member of a cluster. The session stays on its node. While that
// node leads, it executes requests directly; otherwise it sends them through the backend.Router.
type routing struct {
	term     *backend.Term   // whose rounds the marks and Session.newest count, or nil
	direct   bool            // it has entered term for this turn
	relative bool            // the TTLs in op count from backend.Origin
	delayed  bool            // a window has waited for a leader since the input was last empty
	window   *backend.Window // from when it is sent until its last result is used; otherwise nil
	ahead    int64           // bytes charged for the results in window

	gathering   gathering
	gatherTimer *time.Timer // set during the wait of gathers
	gathered    int         // len(Session.in) when that began
}

const (
	// windowBytes is the size of the requests at which a window ends.
	windowBytes = 256 << 10

	// A window with several requests may return so many bytes for each, up to maxAllowance.
	keyAllowance = 4 << 10
	maxAllowance = 1 << 20
)

// db returns the Backend whose barriers the session uses.
func (s *Session) db() backend.Backend {
	if s.term != nil {
		return s.term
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
func (s *Session) origin() int64 {
	now := s.now()
	if s.relative = s.env.router != nil && !s.direct; s.relative {
		return backend.Origin
	}
	return now
}

// attach begins a turn. A session leaves a term that has ended once all of its results are confirmed,
// and is aborted if that can no longer happen.
func (s *Session) attach() {
	if s.gatherTimer != nil && s.waiting {
		s.checkGathered()
	}
	if t := s.term; t != nil {
		if s.direct = t.Enter(); s.direct {
			return
		}
		deposed := isClosed(t.CutOff)
		if s.settle(); s.newest > s.stable {
			if !deposed {
				return
			}
			if !s.ending || len(s.marks) > 0 {
				s.abort()
			}
		}
		s.newest, s.stable = min(s.newest, backend.Confirmed), backend.Confirmed
	}
	s.term = s.env.router.Term()
	s.direct = s.term != nil && s.term.Enter()
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// detach ends a turn.
func (s *Session) detach() {
	if s.direct {
		s.direct = false
		s.term.Leave()
	}
	if s.window != nil && !s.pointed() && s.window.Left() == 0 {
		s.noteAnswered(s.window.Count, false)
		s.endWindow()
	}
	s.delayed = s.delayed && s.more()
}

// windows are empty.
var windows = sync.Pool{New: func() any { return new(backend.Window) }}

// endWindow drops the window, if there is one.
func (s *Session) endWindow() {
	if w := s.window; w != nil && !s.waiting { // or the Router still has it
		w.Reset()
		windows.Put(w)
		s.res.Value = nil
	}
	s.env.Buffers.refund(s.ahead)
	s.window, s.ahead = nil, 0
}

// executedAhead reports whether requests that the session has yet to parse have been executed.
func (s *Session) executedAhead() bool { return s.window != nil && s.window.Left() > 0 }

// route is Backend.Execute for op.
func (s *Session) route() (done bool) {
	op, res, t := &s.op, &s.res, s.ticket
	if s.executedAhead() && !s.window.Skipped && s.takeResult() {
		return true
	}
	if s.window != nil && !s.executedAhead() {
		s.noteAnswered(s.window.Count, true)
		s.endWindow()
	}
	if s.delayed && s.eof && backend.HasEffects(op) && !s.finishingReply() { // the client may have retried elsewhere
		res.Outcome, res.Position = store.Outcome{Status: backend.NoLeader}, 0
		return true
	}
	if s.direct && !s.relative {
		if done, ok := s.term.Try(op, res, t); ok {
			return done
		}
		if res.Status == store.Elsewhere && s.tx == nil && windowed(s.req.Op) { // its TTL counts by the owner's clock
			s.relative = s.plan(backend.Origin)
		}
	}
	switch {
	case s.awaitsRound(op):
		res.Status, t.NotExecuted = store.LogBusy, true
		s.term.WhenStable(s.newest, t.Complete)
		s.efforts = 0 // t may be complete already, and only the next turn updates s.stable
		return false
	case s.tx != nil || !windowed(s.req.Op) || s.window != nil:
		return s.env.router.Execute(op, res, t)
	case t.Need > 0 && s.room(t.Need) == nil:
		res.Outcome, res.Position = store.Outcome{Status: store.NoRoom}, 0
		return true
	}
	s.sendWindow()
	return false
}

// awaitsRound reports whether op must wait for the direct results before it. Another leader could execute
// it, and lose those. A read of another shard goes ahead, so that a get takes one round for all shards.
func (s *Session) awaitsRound(op *store.Request) bool {
	return s.newest > s.stable && (!s.direct || backend.HasEffects(op) || !s.env.router.Sharded())
}

// finishingReply reports whether op continues a reply that a stopping node can still complete. A shutdown
// ends the input and abandons the window as if the client had left, which must not cut off a gat.
func (s *Session) finishingReply() bool {
	return s.laterKey && s.leaving() && s.env.router != nil && s.env.router.Connected()
}

// chargeResults replaces the charge for the allowance of a window by one for its remaining results.
func (s *Session) chargeResults() {
	left := int64(max(0, s.window.Left()-smallBuffer))
	s.env.Buffers.refund(s.ahead - left)
	s.ahead = left
}

// takeResult takes the result of op from the window, and reports false if op was not executed.
func (s *Session) takeResult() bool {
	s.window.Next(&s.op, &s.res)
	if backend.Again(s.res.Status) {
		return false
	}
	s.forceRoom(valueRoom + len(s.res.Value) + valueRoom)
	return true
}

// dropResults skips the results for the other keys of a get that has failed.
func (s *Session) dropResults() {
	for s.executedAhead() && s.req.Op == wire.Get && s.dialect == wire.Memcache && s.req.NextKey() {
		s.window.Next(&s.op, &s.res)
		s.window.Skipped, s.ticket.Need = false, 0
	}
}

// windowed reports whether requests of a kind can share a window.
func windowed(op wire.Op) bool {
	o := &backend.Operations[op]
	return o.InTx && storeop.Of(o.Store).OnOneItem() && o.Store != store.Peek
}

// sendWindow sends op, and the requests that follow it in the input. Those stay there, and take
// their results when they are parsed in their turn.
func (s *Session) sendWindow() {
	w := windows.Get().(*backend.Window)
	s.window, w.Brief, w.Patient = w, !isMeta(s.req.Op), true
	open := true
	if w.Add(&s.op); len(s.req.Keys) > 0 || len(s.in) > s.begin {
		open = s.addFollowing(w)
	}
	if open && s.gathers(w.Count) {
		s.endWindow()
		return
	}
	if more := int64(min((w.Count-1)*keyAllowance, maxAllowance)); more > 0 && s.env.Buffers.budget().TakeOptional(more) {
		s.ahead = more
	}
	w.Allowance = cap(s.out) - len(s.out) + int(s.ahead)
	s.env.router.Send(w, s.ticket)
}

func isMeta(op wire.Op) bool { return op >= wire.MetaGet && op <= wire.MetaDebug }

// scouts are sessions that only parse and plan, ahead of another.
var scouts = sync.Pool{New: func() any { return new(Session) }}

// addFollowing adds the requests that the session is certain to execute after op. It reports whether
// only the end of the input has stopped it.
func (s *Session) addFollowing(w *backend.Window) (open bool) {
	a, in := scouts.Get().(*Session), s.in[s.begin:]
	a.env, a.login, a.dialect, a.parser, a.req, a.op = s.env, s.login, s.dialect, s.parser, s.req, s.op
	for w.Count < backend.MaxWindow && len(w.Requests.Data) < windowBytes {
		if a.req.Op == wire.Get && a.dialect == wire.Memcache && a.req.NextKey() {
			a.op.Key = a.req.Key
			w.Add(&a.op)
			continue
		}
		if s.long != nil || s.delayed && s.eof {
			break
		}
		n, ok := a.parser.Next(in, &a.req)
		if in, open = in[n:], !ok; !ok || !windowed(a.req.Op) || !a.permitted() {
			break
		}
		if a.plan(backend.Origin); s.awaitsRound(&a.op) {
			break
		}
		w.Add(&a.op)
		w.Brief = w.Brief && !isMeta(a.req.Op)
	}
	a.env, a.login, a.parser, a.req, a.op = nil, nil, wire.Parser{}, wire.Request{}, store.Request{}
	scouts.Put(a)
	return open
}

// permitted reports whether authorize will let a request on items pass.
func (s *Session) permitted() bool {
	return !s.env.users || s.routine() || !(s.login.textLogin && s.isTextLogin()) && backend.Permits(s.login.grant, s.dialect, &s.req)
}

// noLeader ends the session after a request that the Router has not executed. There is no last line
// in the middle of a reply.
func (s *Session) noLeader(midReply bool) {
	switch {
	case midReply:
		s.sayNotLeader("")
	case s.newest == 0 && !s.leaving():
		s.sayNotLeader(wire.ErrNoLeader)
	default:
		s.sayNotLeader(wire.ErrNotLeader)
	}
}
