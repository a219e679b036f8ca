package server

import (
	"bytes"

	"weensydb/wire"
)

// A rejection is an error reply that waits for the end of its request's value. A proxy such as
// twemproxy takes an earlier reply for a protocol error, and fails all requests on the connection.
type rejection struct {
	err           string
	key           []byte
	drop, noReply bool
}

// deferRejection keeps back the error that was just parsed if its value is still to come, and
// reports whether it has. The dialect answers at once: it has no proxies, and people type it.
// So does a connection that is about to be closed for lack of a login.
func (s *Session) deferRejection() bool {
	if !s.parser.Swallowing() || s.parser.Dialect == wire.Weensy || s.anonymous() {
		return false
	}
	r := &s.req
	s.rejected = &rejection{err: r.Err, drop: r.Drop, noReply: r.NoReply}
	if r.Drop {
		s.rejected.key = bytes.Clone(r.Key)
	}
	return true
}

// answerRejection handles r as a request that has just been parsed.
func (s *Session) answerRejection(r *rejection) {
	s.rejected = nil
	s.req = wire.Request{Op: wire.Error, Err: r.err, Key: r.key, Drop: r.drop, NoReply: r.noReply}
	s.handle(nil)
}
