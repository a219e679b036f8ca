package server

import (
	"time"

	"weensydb/internal/backend"
)

// refuses reports whether op must not enter, because of an overload. Only a memcached library that awaits this one
// reply is refused. Pipelines and WeensyDB's own clients, whose releases do not expect the error, get a share instead.
func (e *entry) refuses(s *Session) bool {
	if s.in.size() > 0 {
		s.idle.pipelines = s.idle.pipelines || e.writes && !s.quiet()
		return false
	}
	mayWait := e.writes && !s.env.Cache || s.env.router != nil
	if !mayWait || !backend.Overloaded(s.env.Backend, s.env.Gate, &s.op) {
		return false
	}
	underWay := s.idle.pipelines || s.unconfirmed() || s.journey().Place != nil || s.routing.executedAhead()
	worthwhile := !e.writes || backend.RequestBytes(&s.op) >= backend.MinRefused && !s.in.eof
	return worthwhile && !underWay && s.stockClient() && !s.quiet()
}

const (
	// The limits of a share, in bytes. The largest makes its waits too rare to cost throughput.
	minShare, maxFirstShare, maxShare = 32 << 10, 2 << 20, 64 << 20

	// From this size on, half of a share stays in flight during the wait, to keep a long link busy.
	overlappingShare = 256 << 10

	// shareDelay is how much one pipeline should add to twice the latency of the log.
	shareDelay = 300 * time.Millisecond

	// recordOverhead is about what a record has besides its keys and values, in bytes.
	recordOverhead = 32
)

// A share keeps a pipeline from filling a slow log, ahead of all other clients. After so many bytes, the session
// waits until its writes are stable. The length of that wait decides the size of the next share.
type share struct {
	size, used int           // in bytes
	barrier    uint64        // that it waits for
	waitBegan  time.Time     // zero unless the session waits
	latency    time.Duration // of the log, for a share of the minimum size
}

// awaitsShare reports whether the write op must wait for the session's earlier ones. That completes the ticket.
func (e *entry) awaitsShare(s *Session) bool {
	if s.idle.extra == nil || s.idle.extra.share.size == 0 {
		if !s.unconfirmed() {
			return false
		}
		first := &s.idle.ensureExtra().share
		first.size = minShare
		if last := s.env.lastShare.Load(); last != nil { // growing again would take several round trips
			*first = *last
		}
		if s.quiet() { // its client takes each write for done, so more of them enter during a stall
			first.size = max(first.size, 16*minShare)
		}
	}
	h, size := &s.idle.extra.share, backend.RequestBytes(&s.op)+recordOverhead
	if h.size < max(4*size, overlappingShare) || h.used < h.size/2 {
		h.barrier = s.idle.newest
	}
	switch {
	case !h.waitBegan.IsZero():
		h.resize(size)
		s.env.lastShare.Store(&share{size: min(h.size, maxFirstShare), latency: h.latency})
	case !s.unconfirmed():
		h.used = 0
	case s.in.size() == 0 && !s.quiet(): // independent callers share the connection, and each awaits its reply
		h.used /= 2
		return false
	case h.used+size > h.size:
		h.waitBegan = time.Now()
		s.db().WhenStable(h.barrier, s.ticket.Complete)
		s.workLeft = 0 // see awaitRound
		return true
	}
	h.used += size
	return false
}

// resize ends a wait, before a write of so many bytes.
func (h *share) resize(next int) {
	took, bytes := max(time.Since(h.waitBegan), time.Microsecond), max(h.used, next, minShare)
	if h.size == minShare {
		h.latency = took * minShare / time.Duration(bytes)
	}
	if h.size < overlappingShare {
		h.latency = min(h.latency, took)
	}
	factor := min(float64(2*h.latency+shareDelay)/float64(took), 16)
	h.size = int(min(max(float64(bytes)*factor, minShare), maxShare))
	h.used, h.waitBegan = 0, time.Time{}
}
