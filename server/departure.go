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

// quiet reports whether req has no reply if it succeeds.
func (s *Session) quiet() bool {
	if s.binary() {
		return len(s.parser.Packet.AppendOK(nil, 0)) == 0
	}
	return s.req.NoReply || s.req.Meta.Quiet
}
