package server

import (
	"strings"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// Two refusals cannot be reported in a reply: that of a quiet write, and that of a get whose library reports any error
// as a miss. The session is muted instead. It sends the earlier replies, and its driver then closes the sending side,
// which every library reports as a failure. A muted session still executes the writes that its client has sent.

// errorLine answers with an error, unless the client asked for no reply. It records the refusal of a quiet write.
func (s *Session) errorLine(err string) {
	hidden := s.relaysQuiet || hidesErrors(&s.req, &s.parser)
	refused := hidden && backend.IsRefusal(err) && !(s.relaysQuiet && repeatedByProxy(err))
	lost := refused && !s.env.Cache && !evicted(&s.op, &s.res)
	if refused && !lost && s.relaysQuiet && !s.binary() {
		err = "NOT_STORED" // see backend.RelaysQuietWrite
	}
	start := len(s.out.buf)
	if !s.req.NoReply {
		s.line(err)
	}
	if !lost {
		return
	}
	s.env.noteRefusedWrite(err)
	if !s.relaysQuiet {
		s.idle.addRefusal(&s.req)
	} else if s.binary() {
		s.out.buf[start+backend.RelayMark] = 1
	}
}

// hidesErrors reports whether r, which p has just parsed, is a write whose client may not notice an error.
func hidesErrors(r *wire.Request, p *wire.Parser) bool {
	return r.NoReply || p.Dialect == wire.Binary && p.Packet.QuietWrite()
}

// repeatsForever reports whether the client of a denied get may be Dalli, whose get_multi would reconnect and repeat it
// without end. Unlike libmemcached, Dalli does not number its requests.
func repeatsForever(p *wire.Parser) bool { return p.Dialect == wire.Binary && !p.Packet.Numbered() }

func repeatedByProxy(err string) bool {
	_, late := wire.LateTime(err)
	ofStamp := late || err == wire.ErrManyStamps || strings.HasPrefix(err, wire.ErrUndecided)
	return ofStamp || err == wire.ErrShard || err == wire.ErrShardBusy || err == wire.ErrOverloaded
}

// evicted reports whether a set that has failed has left its key as an eviction of the new item would have.
func evicted(op *store.Request, res *store.Result) bool {
	failedSet := op.Op == store.Evict && res.Status == store.OK || op.Op == store.Set && res.Status == store.NoMemory
	return failedSet && res.Number == store.Evicted
}

func (e *env) noteRefusedWrite(reply string) {
	e.Gate.QuietRefusals.Add(1)
	total := e.Gate.Dropped.Add(1)
	e.refusals.limit(e.now(), func() {
		e.Logger.Warn("refused a write without a reply", "error", reply, "dropped_writes", total)
	})
}

// refusals returns the connection's refused writes, or nil if it has never had one.
func (i *idleState) refusals() *backend.Refusals {
	if i.extra == nil {
		return nil
	}
	return i.extra.refusals
}

func (i *idleState) addRefusal(r *wire.Request) {
	if i.refusals() == nil {
		i.ensureExtra().refusals = new(backend.Refusals)
	}
	i.extra.refusals.Add(r)
}

// confirmsRefusal reports whether the reply to r, which p has just parsed, would seem to confirm a refused write. A
// binary client has received the error, and only libmemcached skips it.
func (i *idleState) confirmsRefusal(r *wire.Request, p *wire.Parser) bool {
	if p.Dialect == wire.Binary && !isKeyedGet(p.Packet) {
		return false
	}
	return i.extra.refusals.ConfirmedBy(*r)
}

// mute discards all further output.
func (o *output) mute() {
	if !o.muted {
		o.muted = true
		o.mutedAt = o.end()
	}
}

// discardMuted removes what a muted session has added to its output.
func (o *output) discardMuted() {
	o.buf = o.buf[:o.mutedAt-o.base]
	o.flushing = o.flushing && o.unsent() > 0
}

// ends reports, once, that the driver must close its sending side. It waits until the requests that have arrived are
// executed, so that those of the client's next connection do not overtake them.
func (o *output) ends(want Want, blocked reason) bool {
	if !o.muted || o.closed {
		return false
	}
	o.closed = want == WantInput && o.unsent() == 0 && (blocked == notBlocked || blocked == forInput)
	return o.closed
}
