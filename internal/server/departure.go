package server

import (
	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/wire"
)

// minPatience is the shortest wait after which the end of the input means that the client has given up, in ms. One
// that half-closes its connection and still awaits its replies does so as soon as it has sent everything.
const minPatience = 50

// endInput is EOF for an end of the input that the client has caused.
func endInput(s *Session) {
	noteDeparture(s)
	s.EOF()
}

// noteDeparture is called when the connection ends. It counts a client that has given up waiting for a reply.
func noteDeparture(s *Session) {
	awaitsReply := len(s.out.marks) > 0 || s.usesBuffers() && !s.quiet()
	if awaitsReply && !s.in.eof && s.env.now()-s.lastRequest.Load() >= minPatience {
		s.env.Gate.Departures(s.entry.writes).Add(1)
	}
}

// survivesReset is called when the connection is broken, and reports whether the session goes on without its client.
// A client that closes without reading causes a reset, and must not lose the writes that have been read.
func survivesReset(s *Session) bool {
	w := s.routing.window
	writes := s.entry.writes || s.journey().Place != nil || w != nil && w.Writes || s.routing.stalled
	if s.activity != nil {
		writes = s.req.Op == wire.DeletePrefix && s.req.NoReply
	}
	if !writes || !s.more() {
		return false
	}
	endInput(s)
	for s.out.sendable() > 0 && !s.out.streaming() {
		s.Sent(len(s.Output()))
	}
	return !s.out.streaming()
}

// quiet reports whether req has no reply if it succeeds.
func (s *Session) quiet() bool {
	if s.binary() {
		var reply [32]byte
		return len(s.parser.Packet.AppendOK(reply[:0], 0)) == 0
	}
	return s.req.NoReply || s.req.Meta.Quiet
}

func quietWrite(s *Session) bool {
	return s.quiet() && (s.req.Op == wire.DeletePrefix || backend.Writes(&s.op))
}

// expectsQuietWrite reports whether the next request of a session that is leaving is a quiet write, or may turn out to
// be one before a shutdown ends the input. Its client could not learn that it has to repeat that elsewhere.
func expectsQuietWrite(s *Session) bool {
	if s.env.router == nil || s.tx != nil || s.activity != nil || s.idle.pooled() {
		return false
	}
	scout := newScout(s)
	defer recycleScout(scout)
	if _, complete := scout.parser.Next(s.in.rest(), &scout.req); complete {
		return scout.quiet() && scout.req.Op != wire.Get && scout.req.Op != wire.MetaGet
	}
	sending := s.idle.unanswered || !s.idle.begun || s.in.size() > 0
	return sending && s.env.resigned.Load() && !s.in.eof
}

// noteLostRequest counts and logs req, which the session has given up, if it is a quiet write.
func noteLostRequest(s *Session) {
	if quietWrite(s) {
		s.env.noteLostWrites(1)
	}
}

// unparsedWrites returns the number of complete quiet writes in the input of a cluster node's session.
func unparsedWrites(s *Session) (count uint64) {
	if s.ending || s.env.router == nil {
		return 0
	}
	scout := newScout(s)
	defer recycleScout(scout)
	for rest := s.in.rest(); len(rest) > 0; {
		n, complete := scout.parser.Next(rest, &scout.req)
		if n == 0 || complete && scout.req.Op == wire.Quit {
			break
		}
		writes := backend.OperationOf(&scout.req).Rights&auth.Write != 0 || scout.req.Op == wire.FlushAll
		if complete && writes && scout.quiet() && scout.permitted() {
			count++
		}
		rest = rest[n:]
	}
	return count
}

func (e *env) noteLostWrites(count uint64) {
	if count == 0 {
		return
	}
	total := e.Gate.Dropped.Add(count)
	e.losses.limit(e.now(), func() {
		e.Logger.Warn("writes without a reply may be lost", "dropped_writes", total)
	})
}
