package server

import (
	"strconv"

	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// isMeta reports whether op is a meta command with a key and flags.
func isMeta(op wire.Op) bool { return backend.Operations[op].Meta }

// isMultiGet reports whether the request may have several keys.
func (s *Session) isMultiGet() bool { return s.req.Op == wire.Get && s.idle.dialect == wire.Memcache }

// advanceKey makes op the next key of a multi-get, and reports whether there is one.
func (s *Session) advanceKey() bool {
	if !s.isMultiGet() {
		return false
	}
	found := s.req.NextKey()
	if found {
		s.op.Key = s.req.Key
		s.op.Stamp.Index++
	}
	return found
}

// nextKey is advanceKey after a key has been answered. After the last one, it ends the reply, unless
// an activity has made the request: that has more keys, and laterKey stays set.
func (s *Session) nextKey() bool {
	if !s.isMultiGet() {
		return false
	}
	found := false
	if len(s.req.Keys) > 0 { // most gets have one key, and save the call
		found = s.advanceKey()
	}
	s.laterKey = found || s.activity != nil
	if !s.laterKey {
		s.out.buf = append(s.out.buf, "END\r\n"...)
		s.mark(0)
	}
	return found
}

// encode puts the reply to what was executed into the output, which has room.
func (s *Session) encode() {
	r := &s.req
	switch {
	case r.Op == wire.Error:
		s.errorLine(s.entry.undecidedIfPassing(r.Err)) // op was the removal of an old value
	case s.binary():
		s.encodeBinary()
	case r.Op == wire.List:
		s.activity.(*keyPage).waiting = false
	case s.op.Lock != nil:
		s.encodeCoordination()
	case r.Op == wire.CommitPrepared || r.Op == wire.AbortPrepared:
		s.encodeSettled()
	case s.idle.dialect == wire.Weensy:
		s.encodeWeensy()
	case isMeta(r.Op):
		s.encodeMeta()
	case r.Op == wire.Get:
		if s.res.Status == store.OK {
			var it wire.Item
			s.fillItem(&it)
			s.value(wire.AppendValue(s.out.buf, r.Key, &it, r.WantCAS), "\r\n")
		}
	case s.res.Status != store.OK:
		s.fail()
	case r.Op == wire.Advance:
		s.out.buf = wire.AppendNumbers(s.out.buf, "POSITION", s.res.Number)
	case r.NoReply:
	case r.Op == wire.Incr || r.Op == wire.Decr:
		s.out.buf = wire.AppendNumber(s.out.buf, s.res.Number)
	default:
		s.line(backend.Operations[r.Op].Reply)
	}
}

// encodeWeensy answers in the dialect.
func (s *Session) encodeWeensy() {
	res := &s.res
	switch {
	case res.Status == store.NotFound && s.req.Op == wire.Get:
		s.line("END")
	case res.Status != store.OK:
		s.fail()
	case s.req.Op == wire.Get:
		var it wire.Item
		s.fillItem(&it)
		s.value(wire.AppendWeensyValue(s.out.buf, s.req.Key, &it), "\r\nEND\r\n")
	case s.req.Op == wire.Delete:
		s.out.buf = wire.AppendID(s.out.buf, "DELETED", res.Item.ID)
	case s.req.Op == wire.Exchange:
		s.out.buf = wire.AppendIDs(s.out.buf, "EXCHANGED", res.Item.ID, res.ID2)
	default:
		s.out.buf = wire.AppendID(s.out.buf, "STORED", res.Item.ID)
	}
}

// status returns the meaning of the result of op.
func (s *Session) status() *backend.Status {
	if s.res.Status == backend.BreaksRule && s.entry.refusal != nil {
		return s.entry.refusal
	}
	return backend.StatusOf(&s.op, s.res.Status)
}

// fail answers with the reply of a status other than a success. An unknown status ends the
// session, even after a request with noreply.
func (s *Session) fail() {
	status := s.status()
	s.ticket.Need = 0
	switch {
	case s.res.Status == backend.NoLeader:
		s.noLeader(s.laterKey)
		return
	case status.Stage == backend.Unknown:
		if s.res.Status != backend.Unsettled {
			go s.env.Logger.Error("a request ended with an unexpected status", "request", s.req.Op.String(), "error", status.Message)
		}
		s.hangUp(status.Reply)
		return
	case s.endsInOutage():
		s.hangUp(status.Reply)
		return
	case status.Err == errs.ErrDenied:
		s.noteDenied()
	}
	heldBinary := s.binary() && s.res.Status == store.TimedOut // see isQuietWithoutValue
	if (s.req.Op == wire.Get || heldBinary) && s.misreadsError() {
		s.out.unaware = s.out.unaware || s.binary() && s.parser.Packet.QuietWrite()
		s.out.mute()
	}
	s.errorLine(s.entry.refusalOf(&s.res, status))
}

// encodeMeta answers a meta request. Quiet hides what the client expects.
func (s *Session) encodeMeta() {
	r, res := &s.req, &s.res
	m := &r.Meta
	if r.Op == wire.MetaGet {
		s.encodeMetaGet()
		return
	}
	switch code := s.status().Meta; {
	case code == "":
		s.fail()
	case r.Op == wire.MetaDebug:
		if res.Status != store.OK {
			s.line("EN")
			return
		}
		it := s.item()
		s.out.buf = wire.AppendMetaDebug(s.out.buf, r, &it)
	case res.Status == store.OK && m.Quiet:
	case r.Op == wire.MetaArith && res.Status == store.OK:
		it := s.item()
		it.Value = strconv.AppendUint(s.number[:0], res.Number, 10)
		s.out.buf = wire.AppendMetaArith(s.out.buf, r, &it)
	case r.Op == wire.MetaSet:
		size, cas := len(r.Value), uint64(0)
		if res.Status == store.OK {
			size, cas = res.ValueLen, res.Item.CAS
		}
		s.out.buf = wire.AppendMetaSet(s.out.buf, r, code, size, cas)
	default:
		s.out.buf = wire.AppendMetaStatus(s.out.buf, r, code)
	}
}

func (s *Session) encodeMetaGet() {
	r, res := &s.req, &s.res
	if res.Status != store.OK {
		if !r.Meta.Quiet {
			s.out.buf = wire.AppendMetaStatus(s.out.buf, r, "EN")
		}
		return
	}
	it := s.item()
	same := r.Meta.HasCAS && res.Item.CAS == r.Compare
	line := wire.AppendMetaGet(s.out.buf, r, &it, r.Meta.Value && !same)
	if !r.Meta.Value || same {
		s.res.Pinned.Unpin()
		s.out.buf = line
		return
	}
	s.value(line, "\r\n")
}

// value makes the output out, which has the words before the value that was read, and
// puts the value and end behind them. The value lies a little further on, where room had
// it copied to. If it is longer than all that waits to be sent, that moves up to it; unless
// output was taken since, and it now lies elsewhere.
func (s *Session) value(out []byte, end string) {
	if len(s.res.Pinned.Parts) > 0 {
		s.out.buf = out
		s.beginStream()
		if end == "" {
			s.out.unstreamLastByte()
		}
		s.out.buf = append(s.out.buf, end...)
		return
	}
	v, at := s.res.Value, len(s.out.buf)+valueRoom
	gap := at - len(out)
	if s.tx != nil || len(v) <= len(out)-s.out.taken || &v[0] != &s.out.buf[:cap(s.out.buf)][at] {
		s.out.buf = append(append(out, v...), end...)
		return
	}
	copy(out[s.out.taken+gap:len(out)+gap], out[s.out.taken:])
	s.out.taken += gap
	s.out.base -= uint64(gap) // what is sent counts on from where it did
	s.out.buf = append(out[:len(out)+gap+len(v)], end...)
}

// fillItem sets the fields that every reply with a value needs. Only meta replies need more.
func (s *Session) fillItem(w *wire.Item) {
	res := &s.res
	w.Value, w.ValueLen, w.Flags, w.ID, w.CAS = res.Value, res.ValueLen, res.Item.Flags, res.Item.ID, res.Item.CAS
}

// item is the result in the words of the wire.
func (s *Session) item() (w wire.Item) {
	res := &s.res
	it := &res.Item
	s.fillItem(&w)
	w.Size, w.TTL, w.TTLBefore = res.Size, ttl(it.Expiry, res.Now), ttl(res.Before, res.Now)
	w.Idle, w.Fetched = max(0, res.Now/1000-it.LastAccess/1000), it.Fetched
	w.Created, w.Stale, w.Won, w.Lost = res.Created, it.Stale, res.WonNow, it.Won && !res.WonNow
	if m := &s.req.Meta; m.HasTouch || m.Vivify {
		w.TTLTouched = ttl(s.op.Expiry, res.Now)
		w.TTLVivified = ttl(expiry(m.VivifyTTL, res.Now), res.Now)
	}
	return w
}

// ttl returns the seconds that are left, rounded up, or -1 for ever.
func ttl(expiry, now int64) int64 {
	if expiry == store.Never {
		return -1
	}
	return max(0, (expiry-now+999)/1000)
}

// line puts a line, or its binary equivalent, into the output, which has room.
func (s *Session) line(line string) {
	if s.binary() {
		s.out.buf = s.parser.Packet.AppendLine(s.out.buf, line)
		return
	}
	s.out.buf = wire.AppendLine(s.out.buf, line)
}

// encodeSettled answers commit and abort of a prepared transaction.
func (s *Session) encodeSettled() {
	switch abort, status := s.req.Op == wire.AbortPrepared, s.res.Status; {
	case status == store.OK && abort:
		s.line("OK")
	case status == store.OK, status == store.Decided && abort:
		s.out.buf = wire.AppendID(s.out.buf, "COMMITTED", s.res.Number)
	default:
		s.fail()
	}
}
