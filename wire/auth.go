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
)

// parseAuth parses "USER PASSWORD". The password is the rest of the line.
func (p *Parser) parseAuth(rest []byte, r *Request) {
	if !r.SetCredentials(bytes.TrimLeft(rest, " \t")) {
		r.fail(p.formatError())
	}
}

// SetCredentials makes r an Auth for text, which is a user name, a space and a password. It
// reports whether text has that form.
func (r *Request) SetCredentials(text []byte) bool {
	r.Op = Auth
	r.Key, r.Value, _ = bytes.Cut(text, []byte(" "))
	return len(r.Key) > 0 && len(r.Value) > 0
}

// AppendAuth logs in, on either listener. The reply is ReplyOK or an error. The user name
// must not contain a space, and neither argument a line end.
func (d Dialect) AppendAuth(dst []byte, user, password string) []byte {
	return append(dst, "auth "+user+" "+password+"\r\n"...)
}
