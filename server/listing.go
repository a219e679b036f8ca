package server

import (
	"errors"
	"slices"
	"unsafe"

	"weensydb/internal/backend"
	"weensydb/lock"
	"weensydb/store"
	"weensydb/wire"
)

// A listing is a reply that takes several steps or needs a query. It must not point into the
// input, which may move between steps.
type listing interface {
	// step is called with room for a line in the output, and reports whether the reply is complete.
	step(s *Session) (done bool)
}

type listFunc func() (done bool)

func (f listFunc) step(*Session) bool { return f() }

func (s *Session) stepList() {
	if s.list.step(s) {
		s.endList()
	}
	s.mark(0)
	s.efforts--
}

func (s *Session) endList() {
	s.stopDeletion()
	s.env.Buffers.refund(s.listed)
	s.list, s.listed = nil, 0
}

// ask submits q for the listing in progress, and reports whether q has its answer. Otherwise the
// step must return false. It is repeated when the answer has come, unless q has failed.
func (s *Session) ask(q *backend.Query) bool {
	if !s.asking {
		s.ticket.Reset()
		if s.asking = !s.db().Query(q, s.ticket); s.asking {
			return false
		}
	}
	s.asking, s.newest = false, max(s.newest, q.Barrier)
	switch {
	case q.Err == nil:
		return true
	case errors.Is(q.Err, errors.ErrUnsupported):
		s.line(wire.ErrUnknown)
	case errors.Is(q.Err, backend.ErrNoLeader), errors.Is(q.Err, backend.ErrOtherOrder):
		_, single := s.list.(listFunc)
		s.noLeader(!single)
	case errors.Is(q.Err, backend.ErrUnavailable) && s.misreadsError():
		s.hangUp("")
	case errors.Is(q.Err, backend.ErrUnavailable), errors.Is(q.Err, backend.ErrMoved):
		s.line("SERVER_ERROR " + q.Err.Error())
		if q.Kind == backend.Scan { // the reader of a dump may look only for its last line
			s.ending = true
		}
	default:
		s.hangUp(wire.ErrOutcome)
	}
	s.endList()
	return false
}

// query answers the request with one query: reply is called when q has its answer.
func (s *Session) query(q backend.Query, reply func(q *backend.Query)) {
	s.list = listFunc(func() bool {
		answered := s.ask(&q)
		if answered {
			reply(&q)
		}
		return answered
	})
}

// namesPerPage is how many locks or mailboxes are listed atomically.
const namesPerPage = 128

// A nameList lists locks or mailboxes. Between pages it keeps only the last name.
type nameList struct{ query backend.Query }

// beginNames answers locks and mailboxes.
func (s *Session) beginNames(kind backend.Kind) {
	if s.env.Cache {
		s.line(wire.ErrLocksNoLog)
		return
	}
	s.list = &nameList{backend.Query{Kind: kind, Range: lock.Range{Prefix: string(s.req.Arg), Limit: namesPerPage}}}
}

func (l *nameList) step(s *Session) bool {
	q := &l.query
	if !s.ask(q) {
		return false
	}
	locks, mailboxes := q.Locks, q.Mailboxes
	q.Locks, q.Mailboxes = nil, nil
	s.efforts -= len(locks) + len(mailboxes)
	for _, h := range locks {
		if !s.reserve(replyRoom) {
			return false
		}
		s.out, q.Range.After = wire.AppendLock(s.out, h.Name, h.Fence, uint64(h.Left), uint64(h.Waiting)), h.Name
	}
	for _, b := range mailboxes {
		if !s.reserve(replyRoom) {
			return false
		}
		s.out, q.Range.After = wire.AppendMailbox(s.out, b.Name, uint64(b.Messages), uint64(b.Leased), uint64(b.Bytes), uint64(b.Waiting)), b.Name
	}
	if len(locks)+len(mailboxes) >= namesPerPage {
		return false
	}
	s.putEnd()
	return true
}

// A preparedList lists the prepared transactions, which it holds in the buffer budget meanwhile.
type preparedList struct {
	query backend.Query
	rest  []store.Holding // nil until they have been fetched
	told  int             // keys of rest[0] that are in the output
}

// beginPrepared answers prepared.
func (s *Session) beginPrepared() {
	if s.env.Cache {
		s.line(wire.ErrPreparedNoLog)
		return
	}
	s.list = &preparedList{query: backend.Query{Kind: backend.Prepared}}
}

func (l *preparedList) step(s *Session) bool {
	if l.rest == nil {
		return s.ask(&l.query) && l.keep(s)
	}
	p := &l.rest[0]
	age := uint64(max(0, s.env.now()-p.Since))
	for n := 0; n < effortsPerTurn && (l.told < len(p.Keys) || l.told == 0) && s.reserve(replyRoom); n++ {
		key := ""
		if len(p.Keys) > 0 {
			key = p.Keys[l.told]
		}
		s.out = wire.AppendHeld(s.out, p.Name, age, key)
		l.told++
	}
	if l.told < len(p.Keys) {
		return false
	}
	if l.rest, l.told = l.rest[1:], 0; len(l.rest) > 0 {
		return false
	}
	s.putEnd()
	return true
}

// keep takes the memory for the answer to the query, or else postpones the listing, which then
// asks again. It reports whether the reply is complete.
func (l *preparedList) keep(s *Session) (done bool) {
	all := l.query.Prepared
	l.query.Prepared, s.efforts = nil, 0 // it looks at all of them
	if s.env.users && s.login.grant.Restricted() {
		all = slices.DeleteFunc(all, func(h store.Holding) bool { return !h.Within(s.login.grant.Permits) })
	}
	if len(all) == 0 {
		s.line("END")
		return true
	}
	cost := int64(0)
	for i := range all { // they stay in memory for the listing, also when they have ended
		cost += int64(unsafe.Sizeof(all[i])) + int64(len(all[i].Name))
		for _, key := range all[i].Keys {
			cost += int64(unsafe.Sizeof(key)) + int64(len(key))
		}
	}
	if s.acquire(cost) {
		l.rest, s.listed = all, cost
		return false
	}
	s.missing = max(s.missing, min(s.missing*9/8, s.env.Buffers.Limit()/2)) // the list may grow meanwhile
	if s.postpone() {
		return false
	}
	s.line(wire.ErrNoMemoryGet)
	return true
}
