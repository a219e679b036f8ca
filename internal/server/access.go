package server

import (
	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/wire"
)

// routineByRights has, for each set of rights, the operations on a key that they allow with any arguments.
var routineByRights = func() (ops [(auth.Read | auth.Write | auth.Admin) + 1]counters.OpSet) {
	for op := wire.Op(0); op.Valid(); op++ {
		strictest := backend.OperationOf(&wire.Request{Op: op, Touch: true, Meta: wire.Meta{HasTouch: true}})
		onKey := strictest.Names == backend.OneKey || strictest.Names == backend.ManyKeys
		for rights := range auth.Rights(len(ops)) {
			if onKey && rights&strictest.Rights == strictest.Rights {
				ops[rights].Add(op)
			}
		}
	}
	return ops
}()

// isRoutine reports whether r is in routineByRights, and has one permitted key. That is most of the
// traffic, and it does not need authorize. l may be nil.
func (l *login) isRoutine(r *wire.Request) bool {
	if l == nil || len(r.Keys) > 0 {
		return false
	}
	return l.routine.Has(r.Op) && l.grant.Permits(r.Key)
}

// authorize is the one access check. It turns a request that is not allowed into its error reply.
// A login may leave the session blocked instead.
func (s *Session) authorize() {
	if s.env.users {
		s.checkRights()
	}
	if refusal := s.rules.CheckCommand(&s.req); refusal != nil {
		s.logDenied()
		s.refuse(refusal.Reply)
	}
}

// Rules returns the settings that concern all front ends.
func (c *Config) Rules() backend.Rules {
	return backend.Rules{Resolved: &c.Resolved, Evicts: c.Evicts}
}

// user returns nil if the server has no users.
func (s *Session) user() *auth.User {
	if !s.env.users {
		return nil
	}
	return s.login.user.Load()
}

// checkRights is the part of authorize for a server with users.
func (s *Session) checkRights() {
	r := &s.req
	isLogin := r.Op == wire.Auth
	if !isLogin {
		isLogin = s.detectTextLogin()
	}
	if isLogin && s.tx == nil {
		s.logIn()
	}
	switch {
	case s.blocked == forPassword:
	case s.login.grant == nil:
		s.refuseAnonymous()
	case backend.Permits(s.login.grant, s.idle.dialect, r):
	case r.Op == wire.Prepare && s.tx != nil: // it ends the transaction all the same
		s.noteDenied()
		s.tx.fail(&s.account, wire.ErrDenied)
	default:
		s.noteDenied()
		if r.Op == wire.Get && s.misreadsError() && !repeatsForever(&s.parser) {
			s.out.mute()
		}
		s.refuse(wire.ErrDenied)
	}
}

// permitted reports whether authorize will let a request on items pass.
func (s *Session) permitted() bool {
	if !s.env.users || s.login.isRoutine(&s.req) {
		return true
	}
	isLogin := s.detectTextLogin()
	return !isLogin && backend.Permits(s.login.grant, s.idle.dialect, &s.req)
}

// refuse replaces the request by an error reply that has no effect.
func (s *Session) refuse(err string) {
	s.req.Op, s.req.Err = wire.Error, err
	s.req.Drop = false
}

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
	case s.blocked == forResult || s.inProgress():
		s.interrupt()
	case l.grant == nil:
		s.ending = true
	case s.tx != nil:
		s.tx.fail(&s.account, wire.ErrDenied)
	}
}
