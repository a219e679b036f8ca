package server

import (
	"weensydb/internal/auth"
	"weensydb/internal/backend"
	"weensydb/wire"
)

// routineByRights has, for each set of rights, a bit for each operation on a key that they allow
// with any arguments.
var routineByRights = func() (ops [(auth.Read | auth.Write | auth.Admin) + 1]uint64) {
	for op := wire.Op(0); op.Valid(); op++ {
		strictest := backend.OperationOf(&wire.Request{Op: op, Touch: true, Meta: wire.Meta{HasTouch: true}})
		for rights := range auth.Rights(len(ops)) {
			if (strictest.Names == backend.OneKey || strictest.Names == backend.ManyKeys) && rights&strictest.Rights == strictest.Rights {
				ops[rights] |= 1 << op
			}
		}
	}
	return ops
}()

// routine reports whether the request is in routineByRights, and has one permitted key. That is
// most of the traffic, and it does not need authorize.
func (s *Session) routine() bool {
	l, r := s.login, &s.req
	return l != nil && l.routine>>(r.Op%maxOps)&1 != 0 && len(r.Keys) == 0 && l.grant.Permits(r.Key)
}

// authorize is the one access check. It turns a request that is not allowed into its error
// reply. It returns false if the request has to wait for a password check.
func (s *Session) authorize() bool {
	r := &s.req
	if s.env.users {
		if (r.Op == wire.Auth || s.login.textLogin && s.isTextLogin()) && s.tx == nil && !s.logIn() {
			return false
		}
		switch l := s.login; {
		case l.grant == nil:
			s.refuseAnonymous()
		case backend.Permits(l.grant, s.dialect, r):
		case r.Op == wire.Prepare && s.tx != nil: // it ends the transaction all the same
			s.noteDenied()
			s.failTransaction(max(1, s.tx.commands), wire.ErrDenied)
		default:
			s.noteDenied()
			s.refuse(wire.ErrDenied)
		}
	}
	switch {
	case (r.Op == wire.FlushAll || r.Op == wire.DeletePrefix) && s.env.DisableFlush:
		s.logDenied()
		s.refuse(wire.ErrNoFlush)
	case s.env.DisableDump && backend.ListsKeys(r):
		s.logDenied()
		s.refuse(wire.ErrNoDump)
	}
	return true
}

// refuse replaces the request by an error reply that has no effect.
func (s *Session) refuse(err string) { s.req.Op, s.req.Err, s.req.Drop = wire.Error, err, false }

// followGrant is called at the start of a turn, also of one that only writes.
func (s *Session) followGrant() {
	if s.env.users && s.login.grant != s.login.user.Load().Grant() {
		s.regrant()
	}
}

// regrant applies a reload to the session. If the user has lost anything, whatever was
// authorized under the old grant and is still in progress ends.
func (s *Session) regrant() {
	l := s.login
	old := l.grant
	l.setGrant(l.user.Load().Grant())
	switch {
	case l.grant.Covers(old):
	case s.queued():
		s.EOF() // it leaves the queue; a lock or a message that it already has is delivered
	case s.following() != nil && s.following().open:
		s.stopWatch(s.following(), stopRights)
	case s.waiting || s.inProgress():
		s.abort()
	case l.grant == nil:
		s.ending = true
	case s.tx != nil:
		s.failTransaction(max(1, s.tx.commands), wire.ErrDenied)
	}
}
