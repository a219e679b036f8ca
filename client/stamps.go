package client

import (
	"slices"
	"strings"
	"sync"

	"weensydb/internal/base/stamp"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// maxStamps limits the writes of one call, because the server keeps the result of each.
const maxStamps = 4096

// sessions are those of no call. A server keeps each for over a minute, so a sync.Pool would drop too many.
type sessions struct {
	mu   sync.Mutex // guards idle
	idle []stamp.Stamp
}

func (s *sessions) take() (session stamp.Stamp) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := len(s.idle) - 1; last >= 0 {
		session, s.idle = s.idle[last], s.idle[:last]
	}
	return session
}

func (s *sessions) put(session stamp.Stamp) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, session)
}

// A stampRefusal is an error line for which textconn.ConcernsStamp is true.
type stampRefusal string

func (e stampRefusal) Error() string { return "server error: " + string(e) }
func (e stampRefusal) Unwrap() error {
	return refusals[strings.TrimPrefix(string(e), wire.ErrUndecided)]
}

func stampLine(err error) string {
	line, _ := err.(stampRefusal)
	return string(line)
}

// reviewStamps follows an attempt that has kept its connection. It returns why c is to be sent again, or nil.
func (c *call) reviewStamps() error {
	switch {
	case c.harmless && (c.refusal == textconn.ErrNoOffer || c.refusal == textconn.ErrOtherDatabase):
		c.batch.Review("") // it is safe to repeat without its stamp
		return c.refusal
	case c.refusal == textconn.ErrNoOffer:
		return c.refusal
	case !c.batch.Stamped(), len(c.answers) == 0 && (c.refusal == nil || c.received == 0):
		return nil
	}
	cause := c.refusal
	if i := slices.IndexFunc(c.answers, func(a answer) bool { return textconn.IsUndecided(stampLine(a.err)) }); i >= 0 {
		cause = c.answers[i].err
	} else if cause == nil && !slices.ContainsFunc(c.answers, func(a answer) bool { return stampLine(a.err) == "" }) {
		cause = c.answers[0].err // none has been executed
	}
	again := c.batch.Review(stampLine(cause))
	c.tried = c.batch.InDoubt()
	if !again {
		return nil
	}
	return cause
}

// newOfferCall returns a queued call that asks for stamps again. Nobody waits for it, so it is never reused.
func newOfferCall() *call {
	c := &call{request: protocol.AppendStamps(nil), replies: 1, want: wire.ReplyIdentity, done: make(chan bool, 1)}
	c.harmless, c.asksOffer = true, true
	c.holders.Store(1)
	c.queue()
	return c
}
