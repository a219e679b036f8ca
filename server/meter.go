package server

import (
	"math/bits"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/counters"
	"weensydb/wire"
)

// epoch is the origin of the monotonic times of meters and event loops.
var epoch = counters.Epoch

const maxOps = counters.MaxOps

func classOf(op wire.Op) counters.Class { return backend.Operations[op].Class }

// A span is a group of requests that are timed together: those of one turn.
type span struct {
	arrived  time.Duration // since epoch
	executed time.Duration // since epoch
	position uint64        // that the last reply waits for
	ops      uint64        // a bit for each wire.Op; 0 if the span is empty
	requests [counters.Classes]uint32
	keyLen   uint8
	key      [wire.MaxKeyLen]byte // of the first request that has one
}

// maxSpans limits the spans of a session that wait for the log. Further ones extend the last.
const maxSpans = 16

// A meter counts and times the requests of a session. A request costs it a few plain
// stores; the clock and the tally are used once per turn. A session that is at rest has
// nothing in its meter that belongs to its connection.
type meter struct {
	tally    *counters.Tally // nil if stats.unmetered
	polled   time.Duration   // when the event loop began its round; 0 without a loop
	received time.Duration   // when the latest input arrived
	unread   int             // bytes of input that the last turn left
	skip     int             // keys until the next sample; see observeKey

	running wire.Op // of the current run of equal requests
	run     uint16  // its length; it is not in counts yet
	last    wire.Op // of the latest request in counts or open
	counted uint64  // a bit for each operation of this turn
	counts  [maxOps]uint16
	open    span   // requests of this turn, or one that is left from an earlier turn
	pending []span // executed, and waiting for the log; only while the session has marks
}

// noteArrival is called when input has arrived, or a requested wait has ended.
func (m *meter) noteArrival() {
	if m.received = m.polled; m.received == 0 {
		m.received = time.Since(epoch)
	}
}

// count counts a request that was just parsed.
func (s *Session) count() {
	if s.meter.running != s.req.Op {
		s.beginRun()
	}
	s.meter.run++
}

func (s *Session) beginRun() {
	m := &s.meter
	m.endRun()
	if s.req.Op == wire.Error {
		s.env.countError(s.req.Err)
		return // it is counted as Nothing, under the same name, so the next error comes here too
	}
	if m.running = s.req.Op; m.open.keyLen == 0 {
		m.open.nameAfter(&s.req)
	}
}

func (m *meter) endRun() {
	if m.run > 0 {
		m.last = m.running % maxOps
		m.counts[m.last] += m.run
		m.counted |= 1 << m.last
	}
	m.running, m.run = wire.Nothing, 0
}

// uncount undoes count for a request that is postponed, and will be parsed again.
func (m *meter) uncount() {
	m.run--
	m.endRun()
}

// busy reports whether there are requests to be measured.
func (m *meter) busy() bool { return uint64(m.run)|m.counted|m.open.ops != 0 && m.tally != nil }

func (p *span) nameAfter(r *wire.Request) {
	if classOf(r.Op) != counters.Other {
		p.keyLen = uint8(copy(p.key[:], r.Key))
	}
}

func (p *span) add(op wire.Op, n uint32) {
	p.ops |= 1 << (op % maxOps)
	p.requests[classOf(op)] += n
}

// restart makes p empty. Its requests arrived at the given time.
func (p *span) restart(arrived time.Duration) {
	p.arrived, p.ops, p.keyLen, p.requests = arrived, 0, 0, [counters.Classes]uint32{}
}

// resumeTiming is called when a request that asked to wait for a lock or a message has its
// answer. The wait is not latency, neither for it nor for the requests behind it.
func (s *Session) resumeTiming() {
	m := &s.meter
	m.noteArrival()
	if !m.busy() {
		m.open.restart(m.received)
		m.open.add(s.req.Op, 1)
		m.open.nameAfter(&s.req)
		m.last = s.req.Op
	}
}

// measure ends a turn that had requests.
func (s *Session) measure() {
	m := &s.meter
	m.endRun()
	if m.open.ops == 0 {
		m.open.arrived = m.received
	}
	unfinished := s.waiting || s.held || s.owing
	if unfinished && m.counted == 0 && !s.queued() {
		return // the same request as in the last turn
	}
	for ; m.counted != 0; m.counted &= m.counted - 1 {
		op := wire.Op(bits.TrailingZeros64(m.counted)) % maxOps
		m.tally.Commands[op].Add(uint64(m.counts[op]))
		m.open.add(op, uint32(m.counts[op]))
		m.counts[op] = 0
	}
	if !unfinished {
		s.endSpan()
		m.open.restart(0)
		return
	}
	// The replies before the last request do not wait for it.
	if m.open.requests[classOf(m.last)]--; m.open.size() > 0 {
		s.endSpan()
	}
	m.open.restart(m.received)
	if !s.queued() {
		m.open.add(m.last, 1)
		if s.tx == nil {
			m.open.nameAfter(&s.req)
		}
	}
}

// queued reports whether the request is in the queue of a lock or a mailbox.
func (s *Session) queued() bool { return s.waiting && s.op.Lock != nil && s.op.Lock.Waits }

func (p *span) size() (n uint32) {
	for _, requests := range p.requests {
		n += requests
	}
	return n
}

// endSpan records the open span, or keeps a copy until its replies may be sent.
func (s *Session) endSpan() {
	m, p := &s.meter, &s.meter.open
	p.executed = time.Since(epoch)
	if len(s.marks) == 0 {
		s.record(p, p.executed)
		return
	}
	p.position = s.marks[len(s.marks)-1].position
	if len(m.pending) < maxSpans {
		m.pending = append(m.pending, *p)
		return
	}
	last := &m.pending[maxSpans-1]
	last.position, last.ops = p.position, last.ops|p.ops
	for kind, n := range p.requests {
		last.requests[kind] += n
	}
}

// recordStable records the spans whose replies no longer wait for the log.
func (s *Session) recordStable() {
	m, n := &s.meter, 0
	now := time.Since(epoch)
	for ; n < len(m.pending) && (m.pending[n].position <= s.stable || len(s.marks) == 0); n++ {
		s.record(&m.pending[n], now)
	}
	m.pending = m.pending[:copy(m.pending, m.pending[n:])]
}

func (s *Session) record(p *span, now time.Duration) {
	took := now - p.arrived
	for kind, n := range &p.requests {
		if n > 0 {
			s.meter.tally.Latency[kind].Observe(took, uint64(n))
		}
	}
	if took >= s.env.stats.SlowThreshold {
		s.logSlow(p, now)
	}
}
