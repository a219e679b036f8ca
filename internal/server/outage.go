package server

import (
	"bytes"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// An outage must look to a memcached library like a server that has died, so it ends the
// connection. The error is sent first, unless the library would misread it: libmemcached reports
// any error in reply to a get as a miss, and only a closed connection as a failure.

// stockClient reports whether the client may be a memcached library. WeensyDB's own clients send
// nowait, or speak the dialect.
func (s *Session) stockClient() bool { return s.idle.dialect != wire.Weensy && !s.idle.impatient }

// misreadsError reports whether the client could take an error in reply to req for a miss. After
// noreply, it would read the error as the reply to its next request.
func (s *Session) misreadsError() bool {
	if s.idle.pooled() {
		return false
	}
	if s.binary() {
		return isKeyedGet(s.parser.Packet) || s.isQuietWithoutValue()
	}
	return s.stockClient() && s.tx == nil && (s.req.Op == wire.Get || s.req.NoReply)
}

// isQuietWithoutValue reports whether req is a quiet binary write other than a store. libmemcached
// skips the error of a quiet store, but takes that of the others for the reply to its next request.
func (s *Session) isQuietWithoutValue() bool {
	return s.quiet() && slices.Contains([]wire.Op{wire.Delete, wire.Incr, wire.Decr, wire.FlushAll}, s.req.Op)
}

// misreadsErrorFor is misreadsError for the request whose reply begins replies.
func (s *Session) misreadsErrorFor(replies []byte) bool {
	if s.idle.pooled() {
		return false
	}
	if wire.IsPacket(replies) {
		return isKeyedGet(wire.PacketOf(replies))
	}
	ofGet := bytes.HasPrefix(replies, []byte("VALUE ")) || bytes.HasPrefix(replies, []byte("END\r\n"))
	return s.stockClient() && ofGet
}

// misreadsNextError is misreadsError for a request that has not been parsed yet.
func (s *Session) misreadsNextError() bool {
	if !s.stockClient() || s.tx != nil || s.idle.modern || s.idle.pooled() {
		return false
	}
	return s.binary() || s.parser.Swallowing() || backend.ErrorReadsAsMiss(s.in.rest())
}

// isKeyedGet reports whether p is a binary get whose reply has the key, the only kind that
// libmemcached sends. A plain get must have its error: Dalli repeats a request without end if the
// connection just closes.
func isKeyedGet(p wire.Packet) bool {
	const key = "key"
	return bytes.HasSuffix(p.AppendHit(nil, []byte(key), 0, 0, 0), []byte(key))
}

// endsInOutage reports whether the refusal of op must end the session.
func (s *Session) endsInOutage() bool {
	// Dalli ignores an error line in reply to a quiet meta get.
	skipsError := s.req.Op == wire.MetaGet && s.req.Meta.Quiet && s.stockClient() && !s.idle.pooled()
	switch s.res.Status {
	case backend.Unavailable, store.Elsewhere:
		onItems := s.op.Op.OnItems() || s.op.Op == store.Flush
		quietSend := s.req.Op == wire.Send && s.req.NoReply
		ofMemcached := (onItems || quietSend) && s.tx == nil
		// Its client expects errors, and may be the import of a release that omits nowait.
		answersMeta := isMeta(s.req.Op) && !s.req.Meta.Quiet
		return s.stockClient() && ofMemcached && !answersMeta && !s.idle.pooled()
	case store.LogFailed, backend.ShardBusy:
		return s.misreadsError() || skipsError
	case store.TimedOut:
		return skipsError
	}
	return false
}
