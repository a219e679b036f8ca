package server

import (
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// binary reports whether the client speaks memcached's binary protocol.
func (s *Session) binary() bool { return s.parser.Dialect == wire.Binary }

// planBinary adds to op what the classic text commands cannot express: a CAS token on any write,
// and the initial value of a counter.
func (s *Session) planBinary(now int64) {
	r, op := &s.req, &s.op
	switch r.Op {
	case wire.Incr, wire.Decr:
		op.Vivify, op.Initial, op.VivifyExpiry = r.Meta.Vivify, r.Meta.Initial, expiry(r.Meta.VivifyTTL, now)
		fallthrough
	case wire.Append, wire.Prepend, wire.Delete:
		op.HasCompare, op.Compare = r.Compare != 0, r.Compare
	}
}

// encodeBinary is encode for the binary protocol.
func (s *Session) encodeBinary() {
	r, res, p := &s.req, &s.res, s.parser.Packet
	switch {
	case r.Op == wire.Get && res.Status == store.OK:
		s.value(p.AppendHit(s.out.buf, r.Key, res.Item.Flags, res.Item.CAS, res.ValueLen), "")
	case r.Op == wire.Get && res.Status == store.NotFound:
		s.out.buf = p.AppendMiss(s.out.buf, r.Key)
	case res.Status != store.OK:
		s.fail()
	case r.Op == wire.Touch:
		s.out.buf = p.AppendHit(s.out.buf, nil, res.Item.Flags, res.Item.CAS, 0)
	case r.Op == wire.Incr || r.Op == wire.Decr:
		s.out.buf = p.AppendCounter(s.out.buf, res.Number, res.Item.CAS)
	case r.Op == wire.Delete || r.Op == wire.FlushAll:
		s.out.buf = p.AppendOK(s.out.buf, 0)
	default:
		s.out.buf = p.AppendOK(s.out.buf, res.Item.CAS)
	}
}
