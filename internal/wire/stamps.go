package wire

import (
	"strconv"
	"strings"

	"weensydb/internal/base/stamp"
)

// The errors for "protocol stamps".
const (
	ErrStampsNoLog = "SERVER_ERROR stamps need a log"
	ErrOldFormat10 = "SERVER_ERROR this request needs cluster format 10; run 'weensydb cluster upgrade'"
)

// The errors for a stamped write. After the first three, no copy of it has taken effect, and none will.
const (
	// ErrLate is followed by the time of the stamp clock; see LateTime. The write may be sent with a new stamp.
	ErrLate = "SERVER_ERROR write not executed: its deadline does not suit the time "
	// ErrManyStamps also allows a new stamp, or none.
	ErrManyStamps = "SERVER_ERROR write not executed: too many stamped sessions or writes"
	// ErrWithdrawn says that the write was cancelled, or that a later one of its batch has been executed.
	ErrWithdrawn = "SERVER_ERROR write not executed"

	// ErrUndecided precedes a refusal of a resent write that says nothing about the earlier copies. The client sends
	// the same stamp again.
	ErrUndecided = "SERVER_ERROR outcome not yet known: "
	// ErrForgotten is one of those refusals.
	ErrForgotten = "SERVER_ERROR the result of the stamp is no longer kept"
)

// AppendStamps asks whether the server accepts stamps. If it does, the reply is a ReplyIdentity. A stamp may be sent
// again only where that has the same ID. Its Number is the time of the stamp clock.
func (d Dialect) AppendStamps(dst []byte) []byte { return appendLine(dst, Stamps.String()) }

// LateTime returns the time in a line that begins with ErrLate.
func LateTime(line string) (now int64, isLate bool) {
	digits, isLate := strings.CutPrefix(line, ErrLate)
	if isLate {
		now, _ = strconv.ParseInt(digits, 10, 64)
	}
	return now, isLate
}

// detectDialect selects the protocol of the request at the front of in. A proxy can thus keep the order of writes from
// clients of both protocols on one connection.
func (p *Parser) detectDialect(in []byte) {
	if in[0] == stamp.Mark {
		in = in[min(len(in), stamp.Size):]
	}
	switch {
	case len(in) == 0, p.Dialect == Weensy:
	case in[0] == requestMagic:
		p.Dialect = Binary
	default:
		p.Dialect = Memcache
	}
}

// IsPacket reports whether the first of some replies is in the binary protocol.
func IsPacket(replies []byte) bool { return len(replies) > 0 && replies[0] == responseMagic }

// nextStamped is Next for input that begins with a stamp.
func (p *Parser) nextStamped(in []byte, r *Request) (n int, ok bool) {
	p.prefix = stamp.Size
	if len(in) <= stamp.Size {
		return 0, false
	}
	s, valid := stamp.Parse(in)
	if !valid {
		return p.hangup(r, len(in), "malformed stamp")
	}

	s.Connection = p.Connection
	longGets := p.LongGets
	p.Connection, p.LongGets, p.prefix = 0, false, 0
	n, ok = p.Next(in[stamp.Size:], r)
	p.Connection, p.LongGets = s.Connection, longGets
	if !ok {
		p.prefix = stamp.Size
		return 0, false
	}
	r.Stamp = s
	return stamp.Size + n, true
}
