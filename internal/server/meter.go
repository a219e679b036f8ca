package server

import (
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/counters"
	"weensydb/internal/wire"
)

// epoch is the origin of the monotonic times of meters and event loops.
var epoch = counters.Epoch

const maxOps = counters.MaxOps

func classOf(op wire.Op) counters.Class { return backend.Operations[op].Class }

// A span is a group of requests that are timed together: those of one turn.
type span struct {
	arrived  time.Duration // since epoch
	executed time.Duration // since epoch
	barrier  uint64        // that the last reply waits for
	ops      counters.OpSet
	requests [counters.Classes]uint32
	keyLen   uint8
	key      [wire.MaxKeyLen]byte // of the first request that has one

	forwardStart, forwardEnd time.Duration // meter.forwarding, when they arrived and when they were executed
}

// maxSpans limits the spans of a session that wait for the log. Further ones extend the last.
const maxSpans = 16

// A meter counts and times the requests of a session. A request costs it a few plain
// stores; the clock and the tally are used once per turn. A session that is at rest has
// nothing in its meter that belongs to its connection.
type meter struct {
	stats    *stats
	tally    *counters.Tally // nil if stats.unmetered
	polled   time.Duration   // when the event loop began its round; 0 without a loop
	received time.Duration   // when the latest input arrived
	unread   int             // bytes of input that the last turn left
	skip     int             // keys until the next sample; see observeKey

	forwarding   stopwatch     // runs while the session waits for another node
	forwardStart time.Duration // its reading at received

	running wire.Op        // of the current run of equal requests
	run     uint16         // its length; it is not in counts yet
	last    wire.Op        // of the latest request in counts or open
	counted counters.OpSet // the operations of this turn
	counts  [maxOps]uint16
	open    span   // requests of this turn, or one that is left from an earlier turn
	pending []span // executed, and waiting for the log; only while the session has marks
}

// noteArrival is called when input has arrived, or a requested wait has ended.
func (m *meter) noteArrival() {
	m.received = m.polled
	if m.received == 0 {
		m.received = time.Since(epoch)
	}
	m.forwardStart = m.forwarding.at(m.received)
}

// beginTurn is called with the size of the input that is not consumed.
func (m *meter) beginTurn(input int) {
	if input > m.unread {
		m.noteArrival()
	}
	m.followDetail()
}

// count counts a request that was just parsed.
func (m *meter) count(r *wire.Request, e *env) {
	if m.running != r.Op {
		m.beginRun(r, e)
	}
	m.run++
}

func (m *meter) beginRun(r *wire.Request, e *env) {
	m.endRun()
	if r.Op == wire.Error {
		e.countError(r.Err)
		return // it is counted as Nothing, under the same name, so the next error comes here too
	}
	m.running = r.Op
	if m.open.keyLen == 0 {
		m.open.nameAfter(r)
	}
}

func (m *meter) endRun() {
	if m.run > 0 {
		m.last = m.running % maxOps
		m.counts[m.last] += m.run
		m.counted.Add(m.last)
	}
	m.running, m.run = wire.Nothing, 0
}

// uncount undoes count for a request that is postponed, and will be parsed again.
func (m *meter) uncount() {
	m.run--
	m.endRun()
}

// busy reports whether there are requests to be measured.
func (m *meter) busy() bool {
	hasRequests := m.run > 0 || !m.counted.Empty() || !m.open.ops.Empty()
	return hasRequests && m.tally != nil
}

func (p *span) nameAfter(r *wire.Request) {
	if classOf(r.Op) != counters.Other {
		p.keyLen = uint8(copy(p.key[:], r.Key))
	}
}

func (p *span) add(op wire.Op, n uint32) {
	p.ops.Add(op)
	p.requests[classOf(op)] += n
}

// restartSpan empties the open span, for the requests of the latest input.
func (m *meter) restartSpan() {
	p := &m.open
	p.arrived, p.forwardStart = m.received, m.forwardStart
	p.ops = counters.OpSet{}
	p.requests = [counters.Classes]uint32{}
	p.keyLen = 0
}

// resumeTiming is called when a request that asked to wait for a lock or a message has its
// answer. The wait is not latency, neither for it nor for the requests behind it.
func (m *meter) resumeTiming(r *wire.Request) {
	m.noteArrival()
	if !m.busy() {
		m.restartSpan()
		m.open.add(r.Op, 1)
		m.open.nameAfter(r)
		m.last = r.Op
	}
}

// measure ends a turn that had requests.
func (m *meter) measure(s *Session) {
	m.endRun()
	if m.open.ops.Empty() {
		m.open.arrived, m.open.forwardStart = m.received, m.forwardStart
	}
	unfinished := s.blocked == forResult || s.pending
	if unfinished && m.counted.Empty() && !s.queued() {
		return // the same request as in the last turn
	}
	var requests uint64
	for !m.counted.Empty() {
		op := m.counted.Pop() % maxOps
		m.tally.Commands[op].Add(uint64(m.counts[op]))
		m.open.add(op, uint32(m.counts[op]))
		requests += uint64(m.counts[op])
		m.counts[op] = 0
	}
	s.login.countRequests(requests)
	if !unfinished {
		m.endSpan(s)
		m.restartSpan()
		return
	}
	// The replies before the last request do not wait for it.
	m.open.requests[classOf(m.last)]--
	if m.open.size() > 0 {
		m.endSpan(s)
	}
	m.restartSpan()
	if !s.queued() {
		m.open.add(m.last, 1)
		if s.tx == nil {
			m.open.nameAfter(&s.req)
		}
	}
}

func (p *span) size() (n uint32) {
	for _, requests := range p.requests {
		n += requests
	}
	return n
}

// endSpan records the open span, or keeps a copy until its replies may be sent.
func (m *meter) endSpan(s *Session) {
	p, marks := &m.open, s.out.marks
	p.executed = time.Since(epoch)
	p.forwardEnd = max(p.forwardStart, m.forwarding.total) // a running wait is that of a later request
	if len(marks) == 0 {
		m.record(p, s.client, p.executed)
		return
	}
	p.barrier = marks[len(marks)-1].barrier
	if len(m.pending) < maxSpans {
		m.pending = append(m.pending, *p)
		return
	}
	last := &m.pending[maxSpans-1]
	last.barrier = p.barrier
	last.ops.AddAll(&p.ops)
	for kind, n := range p.requests {
		last.requests[kind] += n
	}
}

// recordStable records the spans whose replies no longer wait for the log.
func (m *meter) recordStable(s *Session) {
	now := time.Since(epoch)
	allReleased := len(s.out.marks) == 0
	n := 0
	for n < len(m.pending) && (allReleased || m.pending[n].barrier <= s.out.stable) {
		m.record(&m.pending[n], s.client, now)
		n++
	}
	m.pending = append(m.pending[:0], m.pending[n:]...)
}

func (m *meter) record(p *span, c *client, now time.Duration) {
	took := now - p.arrived
	for kind, n := range &p.requests {
		if n > 0 {
			m.tally.Latency[kind].Observe(took, uint64(n))
		}
	}
	if took >= m.stats.SlowThreshold {
		m.logSlow(p, c, now)
	}
}
