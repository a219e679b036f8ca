package wire

import "bytes"

// The replies about access control. The first three are memcached's.
const (
	ErrUnauthenticated = "CLIENT_ERROR unauthenticated"
	ErrAuthFailure     = "CLIENT_ERROR authentication failure"
	ErrNoFlush         = "CLIENT_ERROR flush_all not allowed"
	ErrNoDump          = "CLIENT_ERROR dumps not allowed"
	ErrDenied          = "CLIENT_ERROR permission denied"
	ErrNoAuth          = "CLIENT_ERROR authentication is not enabled"
	ErrManyLogins      = "SERVER_ERROR too many logins from this address"
	ErrManyUserConns   = "SERVER_ERROR too many connections for this user"
)

// parseAuth parses "USER PASSWORD". The password is the rest of the line.
func (p *Parser) parseAuth(rest []byte, r *Request) {
	r.Op = Auth
	r.Key, r.Arg, _ = bytes.Cut(bytes.TrimLeft(rest, " \t"), []byte(" "))
	if len(r.Key) == 0 || len(r.Arg) == 0 {
		r.fail(p.formatError())
	}
}

// Password returns the password of an Auth: the end of a text line, or part of a binary body.
func (r *Request) Password() []byte {
	if len(r.Arg) > 0 {
		return r.Arg
	}
	return r.Value
}

// AppendAuth logs in, on either listener. The reply is ReplyOK or an error. The user name
// must not contain a space, and neither argument a line end.
func (d Dialect) AppendAuth(dst []byte, user, password string) []byte {
	return append(dst, "auth "+user+" "+password+"\r\n"...)
}
