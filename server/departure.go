package server

import (
	"time"

	"weensydb/internal/backend"
)

// A client that closes its connection looks like one that half-closes it and still awaits its replies. But
// the latter does so as soon as it has sent everything, and one that gives up has waited first.

// minPatience is the shortest wait after which the end of the input means that the client has given up.
const minPatience = 50 * time.Millisecond

// A departure tells whether the client of a session has given up.
type departure struct {
	waitsSince time.Time // when op last began to wait for its result
}

// endInput is Session.EOF for an end of the input that the client has caused.
func (d *departure) endInput(s *Session) {
	d.withdraw(s)
	s.EOF()
}

// withdraw is called when the connection ends. It lets the backend drop op, if that is the client's
// last request, and the client has waited for its reply.
func (d *departure) withdraw(s *Session) {
	if s.blocked != forResult || s.in.eof {
		return
	}
	isLast := s.in.size() == 0 && s.activity == nil
	hasWaited := time.Since(d.waitsSince) >= minPatience
	if isLast && hasWaited && !s.quiet() {
		backend.JourneyOf(s.ticket).Withdraw()
	}
}

// survivesReset is called when the connection is broken, and reports whether the session goes on without its client.
// It does so while a write waits that may not be dropped. A client that closes without reading causes a reset, and
// must not lose that write, or those that were read with it, only because the log was busy.
func (d *departure) survivesReset(s *Session) bool {
	if s.blocked != forResult || !backend.Paces(&s.op) {
		return false
	}
	d.endInput(s)
	if backend.JourneyOf(s.ticket).Withdrawn() {
		return false
	}
	for s.out.sendable() > 0 && !s.out.streaming() {
		s.Sent(len(s.Output()))
	}
	return !s.out.streaming()
}

// quiet reports whether req has no reply if it succeeds.
func (s *Session) quiet() bool {
	if s.binary() {
		return len(s.parser.Packet.AppendOK(nil, 0)) == 0
	}
	return s.req.NoReply || s.req.Meta.Quiet
}
