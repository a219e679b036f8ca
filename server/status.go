package server

import (
	"weensydb/lock"
	"weensydb/store"
	"weensydb/wire"
)

// encodable reports whether encode has a reply for the result of the request. It would report any
// other result as a success or a miss.
func (s *Session) encodable() bool {
	switch status := s.res.Status; {
	case status == store.OK:
		return s.op.Lock == nil || encodableAnswer(s.op.Lock.Answer.Status)
	case status == store.NoMemory || s.req.Op == wire.Error:
		return true
	case s.op.Lock != nil:
		return status == store.Lost || status == store.NoLog || status == store.Denied
	case s.req.Op == wire.CommitPrepared || s.req.Op == wire.AbortPrepared:
		return status == store.NotFound || status == store.Decided || status == store.NoLog || status == store.Denied
	case s.dialect == wire.Weensy:
		return status == store.NotFound || status == store.Exists
	default:
		return status == store.NotFound || status == store.NotStored || status == store.Exists || status == store.NonNumeric
	}
}

func encodableAnswer(status lock.Status) bool {
	switch status {
	case lock.OK, lock.Busy, lock.Lost, lock.Full, lock.Invalid, lock.Denied:
		return true
	}
	return false
}

// unexpected answers a result that is not encodable, and ends the session. Nothing is known about
// such a result, so even a request with noreply gets the error.
func (s *Session) unexpected() {
	go s.env.Logger.Error("a request ended with an unexpected status", "request", s.req.Op.String(), "status", int(s.res.Status))
	s.line(wire.ErrOutcome)
	s.ending = true
}
