package proxy

import (
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/backend/auth"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// In memcached's ASCII authentication, a client's first set has the value "USER PASSWORD". Only the node knows whether
// that is a login or data, so the session asks it before it sends such a set. After a login, the session has a
// connection of its own, with the client's credentials in place of the proxy's.

// credentials are those of a login by password.
type credentials struct{ user, password string }

// possibleLogin returns the credentials in the request that has just been parsed, or nil if it cannot be a login.
// Reads without a key, such as version, may precede one.
func (in *input) possibleLogin(q request) *credentials {
	r := &in.parsed
	if q.kind == read && len(r.Key) == 0 && len(r.Keys) == 0 {
		return nil
	}
	in.pastLogin = true
	if r.Op != wire.Set || in.parser.Dialect != wire.Memcache {
		return nil
	}
	if user, password, plausible := auth.SplitLogin(r.Value); plausible {
		return &credentials{string(user), string(password)}
	}
	return nil
}

// undecided returns the request that may be a login, or nil.
func (e *execution) undecided() *request {
	if i := slices.IndexFunc(e.requests, request.mayLogIn); i >= 0 {
		return &e.requests[i]
	}
	return nil
}

// decide asks the node about q, and returns u to its pool. If q is a login, it performs that and makes q local.
func (e *execution) decide(u *upstream, q *request) error {
	isLogin, err := u.hasPassword(q.login.user)
	if err != nil {
		e.discard(u)
		return err
	}
	e.giveBack(u)
	if isLogin {
		if e.refused = e.logIn(q.login); e.refused != nil {
			return e.refused
		}
		q.kind, q.data = local, nil
		if !q.quiet() {
			q.data = wire.AppendLine(nil, "STORED")
		}
	}
	q.login = nil
	return nil
}

// hasPassword reports whether the node has a user of that name with a password. A node before 0.8.0 cannot tell.
func (u *upstream) hasPassword(user string) (bool, error) {
	if o := &u.target.Options; o.User == "" && o.TLS == nil { // the node admits the proxy, so it has no users
		return false, nil
	}
	f, err := u.ask(fmt.Appendf(nil, "protocol login %s\r\n", user))
	switch {
	case err != nil:
		return false, err
	case f.refusal == "", f.refusal == wire.ErrUnknown, f.refusal == wire.ErrFormat:
		return string(f.head) == "OK\r\n", nil
	}
	return false, handshake.ReplyError(f.refusal)
}

// logIn gives the session a connection with these credentials. It tells the client if they are wrong.
func (s *session) logIn(c *credentials) error {
	err := handshake.ErrRejected
	if auth.CheckPassword(c.password) == nil { // a line end would begin another request
		s.login = c
		_, err = s.ownConnection()
	}
	if errors.Is(err, handshake.ErrRejected) {
		s.out.write(wire.AppendLine(nil, wire.ErrAuthFailure))
		s.out.endReply()
	}
	return err
}

// ownConnection replaces pool.borrow after a login.
func (s *session) ownConnection() (*upstream, error) {
	if s.own != nil && !s.own.outdated() {
		return s.own, nil
	}
	s.closeOwn()
	if err := s.countAsPinned(); err != nil {
		return nil, err
	}
	u, err := s.dialPinned()
	if err != nil {
		return nil, err
	}
	s.own = u
	return u, u.renew(shortLease)
}

func (s *session) closeOwn() {
	if s.own != nil {
		s.own.close()
		s.own = nil
	}
}

// giveBack keeps a connection on which everything is answered.
func (s *session) giveBack(u *upstream) {
	if u == s.own {
		u.rest()
	} else {
		u.target.pool(u.dialect).giveBack(u)
	}
}

func (s *session) discard(u *upstream) {
	if u == s.own {
		s.closeOwn()
	} else {
		u.target.pool(u.dialect).discard(u)
	}
}
