package server

import (
	"weensydb/internal/backend"
	"weensydb/internal/base/stamp"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// nextRequest parses and begins the next request, or prepares for the rest of one that is
// incomplete. It reports whether nothing more can be done without input.
func (s *Session) nextRequest() (needsInput bool) {
	rest := s.in.rest()
	n, ok := s.parser.Next(rest, &s.req)
	s.idle.dialect = s.parser.Dialect // The parser detects it, and the idle state keeps it between requests.
	s.in.start += n
	s.entry.covered -= n
	s.entry.fresh, s.entry.size = true, n
	switch {
	case !ok && n == 0:
		return s.incompleteRequest()
	case !ok:
		return false
	}
	sent := rest[:n]
	if s.req.Stamp.Session != 0 {
		sent = sent[stamp.Size:]
	}
	s.entry.resent = s.req.Stamp.IsResent()
	s.relaysQuiet = s.idle.pooled() && backend.RelaysQuietWrite(s.parser.Dialect, sent)
	counts := !s.tx.large()
	begun := true
	if s.req.Drop && !s.env.Cache && !isPlainSet(&s.req) {
		s.req.Drop = false
	}
	if s.req.Op == wire.Error && s.defersRejection() {
		s.start(newRejection(&s.req))
	} else {
		begun = s.handle(sent)
	}
	if !begun {
		s.in.start -= n // it is parsed again
	} else if counts {
		s.served++
	}
	return false
}

// incompleteRequest is nextRequest when the input holds no complete request.
func (s *Session) incompleteRequest() (needsInput bool) {
	switch {
	case s.parser.AtLongGet():
		s.start(newLongGet(s))
	case s.in.eof && s.idle.pooled(): // a single server may be stopping
		s.leaveBetweenRequests()
	case s.in.eof:
		s.ending = true
	case s.anonymous() && s.in.size() >= maxLoginInput:
		s.login.refuseLongRequest(s)
	case s.in.size() == max(cap(s.in.buf), smallBuffer):
		s.routing.quietRun.finish(s.env)
		s.growInput()
	default:
		return true
	}
	return false
}

// handle begins req, which was parsed from the bytes in sent. It returns false if req is postponed, and
// must be parsed again.
func (s *Session) handle(sent []byte) bool {
	origin := s.routing.origin(s.env, s.now())
	if s.env.guarded && !s.login.isRoutine(&s.req) {
		s.authorize()
		if s.blocked == forPassword {
			return false
		}
	}
	if s.idle.refusals() != nil && s.idle.confirmsRefusal(&s.req, &s.parser) {
		s.out.mute()
	}
	if s.out.muted && s.tx == nil && backend.OnlyDelivers(s.req.Op) {
		s.req.Op = wire.Nothing
	}
	o := &backend.Operations[s.req.Op]
	if o.Audited {
		s.audit()
	}
	if o.Modern && !s.binary() {
		s.idle.modern = true
	}
	s.meter.count(&s.req, s.env)
	if s.tx != nil && !bypassesTransaction(s.req.Op) {
		return s.tx.handle(s, sent)
	}
	forBackend := s.plan(origin)
	if forBackend {
		s.execute()
	} else {
		s.answer()
		s.workLeft--
	}
	return true
}

// execute runs op, and then the further keys of its request as long as the turn and the output have
// room. It leaves the session blocked or op pending if the request is not complete.
func (s *Session) execute() {
	s.pending = false
	if s.tx != nil {
		s.tx.commit(s)
		return
	}
	for {
		s.submit()
		if s.blocked != notBlocked {
			return
		}
		again := s.reply()
		if !again {
			return
		}
		mayContinue := s.workLeft > 0 && !s.out.full() && s.out.reserveReply()
		if !mayContinue {
			s.pending = true
			return
		}
	}
}

// submit hands op to the backend. Unless the session is blocked afterwards, res has the result.
func (s *Session) submit() {
	if s.op.Lock == nil {
		s.prefetcher.advance(s, s.op.Key)
	}
	s.op.Now = s.now()
	s.ticket.Reset()
	if s.env.users {
		s.ticket.Grant = s.login.grant
	}
	if s.idle.pooled() {
		s.idle.extra.lease.enforce(&s.op, &s.res)
		s.blocked = s.entry.dispatch(s)
		s.idle.extra.lease.explain(&s.res, s.blocked)
	} else {
		s.blocked = s.entry.dispatch(s)
	}
	s.entry.fresh = false
	if s.entry.writes && s.entry.waitsInOrder(s) {
		s.entry.place(s)
	}
	switch {
	case s.blocked == notBlocked:
		s.workLeft -= workOf(&s.res)
	case s.blocked != forResult: // it was not sent
		s.pending = true
	case s.ticket.Disk != nil:
		s.readAhead(s.ticket.Disk)
	case s.in.eof:
		s.GiveUp()
	}
}

// resultOrWait translates what backend.Backend.Execute returns.
func resultOrWait(done bool) reason {
	if done {
		return notBlocked
	}
	return forResult
}

// workOf returns what an executed request counts; see workPerTurn.
func workOf(res *store.Result) int { return 1 + res.Moved/bytesPerWork }

// collect continues with op, whose ticket is complete.
func (s *Session) collect() {
	if s.op.Lock != nil && s.op.Lock.Waits {
		s.meter.resumeTiming(&s.req)
	}
	s.ticket.Collect(&s.op, &s.res)
	s.routing.noteResult(s)
	s.ticket.Reset() // or an idle connection would keep the result in memory
	if backend.Again(s.res.Status) {
		s.execute()
		return
	}
	s.workLeft -= workOf(&s.res)

	// The backend may have returned the values in its own memory, and it is too late to refuse them.
	values := backend.ValueBytes(&s.op, &s.res)
	if s.tx != nil {
		s.out.forceRoom(s.tx.repliesRoom() + values)
		s.tx.reply(s)
		return
	}
	if s.op.Lock == nil {
		s.out.forceRoom(valueRoom + values + valueRoom)
	}
	again := s.reply()
	if again {
		s.pending = true
	}
}

// reply answers op from res. It reports whether op can be executed again at once, for the next key of
// a get or the next step of a purge.
func (s *Session) reply() (again bool) {
	if s.res.Status != store.OK && !s.hasAnswer() {
		s.replyNotExecuted()
		return false
	}
	s.routing.noteAnswered()
	if s.op.Lock != nil && s.req.NoReply && s.res.Status == store.OK {
		s.mark(s.res.Position)
		return false
	}
	if s.op.Lock != nil {
		return s.replyCoordination()
	}
	if refusals := s.idle.refusals(); refusals != nil && s.res.Status == store.OK {
		refusals.Supersede(&s.req)
	}
	s.meter.observeKey(s)
	s.encode()
	s.mark(s.res.Position)
	return s.nextKey()
}

// hasAnswer reports whether a result that is not a success can be encoded as the reply of its command.
// For a read, that is only a miss: its reply has no other way to say that there is no value.
func (s *Session) hasAnswer() bool {
	if s.op.Op.Properties().ReadOnly {
		return s.res.Status == store.NotFound
	}
	return s.status().Stage == backend.Executed
}

// replyNotExecuted postpones op if it can still succeed, and otherwise fails its request.
func (s *Session) replyNotExecuted() {
	switch s.res.Status {
	case store.NoRoom:
		s.pending = s.postpone()
	case backend.NoLeader:
		s.pending = s.routing.retryInShutdown(s)
	}
	if s.pending {
		return
	}
	s.routing.noteAnswered()
	s.fail()
	counted := !s.ending && hidesErrors(&s.req, &s.parser) // by errorLine
	if !counted && (backend.GivenUp(s.res.Status) || s.res.Status == store.TimedOut) {
		noteLostRequest(s)
	}
	s.mark(s.res.Position)
	s.laterKey = false
	s.routing.window.dropRestOfGet(s)
}

// room makes room for a value of n bytes behind the words that come before it.
// It is called with a lock of the database held.
func (s *Session) room(n int) []byte {
	if s.tx != nil {
		return s.tx.roomForValues(s, n)
	}
	if !s.require(valueRoom + n + valueRoom) {
		return nil
	}
	at := len(s.out.buf) + valueRoom
	return s.out.buf[at : at : at+n]
}
