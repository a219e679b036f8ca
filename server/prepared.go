package server

import (
	"slices"
	"unsafe"

	"weensydb/store"
	"weensydb/wire"
)

// preparedRefusals are the answers to a transaction that cannot be prepared, whatever it asks
// for.
var preparedRefusals = map[store.Status]string{
	store.NoLog: wire.ErrPreparedNoLog, store.NameUsed: wire.ErrNameUsed, store.TooMany: wire.ErrManyPrepared,
}

// encodeSettled answers commit and abort of a prepared transaction.
func (s *Session) encodeSettled() {
	committed := (s.req.Op == wire.CommitPrepared) == (s.res.Status == store.OK)
	switch {
	case s.res.Status == store.NoLog:
		s.line(wire.ErrPreparedNoLog)
	case s.res.Status == store.NotFound:
		s.line(wire.ErrNotPrepared)
	case s.res.Status == store.NoMemory:
		s.line(wire.ErrNoMemory)
	case s.res.Status == store.Denied:
		s.env.Gate.Denied.Add(1)
		s.line(wire.ErrDenied)
	case committed: // also if it should have been aborted
		s.out = wire.AppendID(s.out, "COMMITTED", s.res.Number)
	case s.req.Op == wire.AbortPrepared:
		s.line("OK")
	default:
		s.line(wire.ErrWasAborted)
	}
}

// beginPrepared answers prepared.
func (s *Session) beginPrepared() {
	if s.env.Cache {
		s.line(wire.ErrPreparedNoLog)
		return
	}
	s.efforts = 0 // it looks at all of them
	all, position := s.env.Executor.Prepared()
	if s.env.users && s.login.grant.Restricted() {
		all = slices.DeleteFunc(all, func(h store.Holding) bool { return !h.Within(s.login.grant.Permits) })
	}
	cost := 0
	for i := range all { // they stay in memory for it, also when they have ended
		cost += int(unsafe.Sizeof(all[i])) + len(all[i].Name)
		for _, key := range all[i].Keys {
			cost += int(unsafe.Sizeof(key)) + len(key)
		}
	}
	if s.canList(len(all), cost) {
		s.prepared = all
	}
	s.newest = max(s.newest, position)
}

// listPrepared puts some keys of the first transaction of the list into the output, and the end
// after the last one.
func (s *Session) listPrepared() {
	p := &s.prepared[0]
	age := uint64(max(0, s.env.Executor.Now()-p.Since))
	for n := 0; n < effortsPerTurn && (s.told < len(p.Keys) || s.told == 0) && s.reserve(replyRoom); n++ {
		key := ""
		if len(p.Keys) > 0 {
			key = p.Keys[s.told]
		}
		s.out = wire.AppendHeld(s.out, p.Name, age, key)
		s.told++
	}
	if s.told < len(p.Keys) {
		return
	}
	s.prepared, s.told = s.prepared[1:], 0
	if len(s.prepared) > 0 {
		return
	}
	s.endList()
	s.putEnd()
}
