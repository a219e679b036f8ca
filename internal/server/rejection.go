package server

import (
	"bytes"

	"weensydb/internal/base/stamp"
	"weensydb/internal/wire"
)

// A rejection is an error reply that waits for the end of its request's value. A proxy such as
// twemproxy takes an earlier reply for a protocol error, and fails all requests on the connection.
type rejection struct {
	basicActivity
	err           string
	key           []byte
	exptime       int64
	drop, noReply bool
	stamp         stamp.Stamp
}

// defersRejection reports whether the error that was just parsed must wait for its value. The dialect
// answers at once: it has no proxies, and people type it. So does a connection that is about to be
// closed for lack of a login.
func (s *Session) defersRejection() bool {
	return s.parser.Swallowing() && s.parser.Dialect != wire.Weensy && !s.anonymous()
}

// isPlainSet reports whether a rejected set would have replaced any stored item. A cache follows
// memcached, which also removes the item after a meta or binary set with a condition.
func isPlainSet(req *wire.Request) bool {
	replaces := req.Meta.Mode == 0 || req.Meta.Mode == 'S'
	return replaces && !req.Meta.HasCAS && req.Compare == 0
}

func newRejection(req *wire.Request) *rejection {
	key := bytes.Clone(req.Key[:min(len(req.Key), wire.MaxKeyLen)])
	return &rejection{err: req.Err, key: key, exptime: req.Exptime, drop: req.Drop, noReply: req.NoReply, stamp: req.Stamp}
}

// step discards what has arrived of the value.
func (r *rejection) step(s *Session) {
	n, _ := s.parser.Next(s.in.rest(), &s.req)
	s.in.start += n
	if s.parser.Swallowing() && !s.in.eof {
		s.blocked = forInput
		return
	}
	s.endActivity()
	r.answer(s)
}

func (*rejection) executing() bool { return false }

// answer handles r as a request that has just been parsed. An error is never postponed.
func (r *rejection) answer(s *Session) {
	s.req = wire.Request{Op: wire.Error, Err: r.err, Key: r.key, Exptime: r.exptime, Drop: r.drop, NoReply: r.noReply}
	s.req.Stamp = r.stamp
	s.handle(nil)
}
