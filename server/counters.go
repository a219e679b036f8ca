package server

import (
	"math"
	"sync/atomic"
	"time"

	"weensydb/internal/counters"
	"weensydb/wire"
)

// stats count what the server has done since it started. The counters never go back:
// "stats reset" only moves the baseline from which the stats command reports them.
type stats struct {
	started   time.Time
	unmetered bool // only BenchmarkOverhead sets it
	baseline  atomic.Pointer[baseline]

	conns    atomic.Int64 // open now
	accepted atomic.Uint64
	rejected atomic.Uint64 // by a connection limit
	barred   atomic.Uint64 // by Allow
	pauses   atomic.Uint64 // of a listener, after an error
	read     atomic.Uint64 // bytes
	written  atomic.Uint64 // bytes
	yields   atomic.Uint64
	flushes  atomic.Uint64
	metas    atomic.Uint64
	kicked   atomic.Uint64 // closed for idling, or for a request or a reply that took too long

	silentKicks  atomic.Uint64 // closed to make room for a new connection
	bufferWaits  atomic.Uint64
	reclaimed    [len(reclaimStats)]atomic.Uint64
	tooLarge     atomic.Uint64
	noBuffer     atomic.Uint64 // writes that were discarded for lack of buffer memory
	slowRequests atomic.Uint64

	watchers     atomic.Int64
	slowWatchers atomic.Uint64

	nextTally atomic.Uint32
	tallies   [64]tally
	slow      slowRing
	hot       hotKeys
	detail    detail // last: its switch is read for every key, and must not share a cache line with a counter
}

// newMeter returns the meter of a new session.
func (s *stats) newMeter() meter {
	if s.unmetered {
		return meter{skip: math.MaxInt}
	}
	return meter{tally: &s.tallies[s.nextTally.Add(1)%uint32(len(s.tallies))], skip: firstSample()}
}

// countError counts the writes that the parser has refused.
func (s *stats) countError(line string) {
	switch line {
	case wire.ErrTooLarge:
		s.tooLarge.Add(1)
	case wire.ErrNoMemory:
		s.noBuffer.Add(1)
	}
}

// commandName names an operation in statistics.
func commandName(op wire.Op) string {
	switch op {
	case wire.CompareSet:
		return wire.CAS.String()
	case wire.Nothing, wire.Error, wire.Hangup:
		return "invalid"
	}
	return op.String()
}

// Counters returns the totals since the Server was created, for the metrics of this module.
func (s *Server) Counters() counters.Server {
	e, st := &s.env, &s.env.stats
	c := counters.Server{
		Commands: map[string]uint64{}, Latency: map[string]counters.Distribution{},
		Shed: map[string]uint64{
			"connection_limit": st.rejected.Load(), "not_allowed": st.barred.Load(),
			"timeout": st.kicked.Load(), "silent": st.silentKicks.Load(), "login_timeout": e.logins.timeouts.Load(),
		},
		SlowRequests: st.slowRequests.Load(), TooLarge: st.tooLarge.Load(), NoMemory: st.noBuffer.Load(),
		Connections: st.conns.Load() + int64(e.Share.Count()), MaxConnections: int64(e.MaxConns),
		Accepted: st.accepted.Load(), BytesRead: st.read.Load(), BytesWritten: st.written.Load(),
		BufferBytes: e.Buffers.lent.Load(), BufferLimit: e.Buffers.Limit(), BufferWaiters: int64(e.Buffers.waiting.Load()),
		Watchers: st.watchers.Load(), SlowWatchers: st.slowWatchers.Load(),
		Logins: e.logins.attempts.Load(), LoginFailures: e.logins.failures.Load(),
		Denied: e.logins.denied.Load(), HandshakeErrors: e.logins.handshakeErrors.Load(),
	}
	for reason := stallRequest; reason <= stallWait; reason++ {
		c.Shed[reclaimStats[reason]] = st.reclaimed[reason].Load()
	}
	for op := wire.Op(0); op.Valid(); op++ {
		n := uint64(0)
		for i := range st.tallies {
			n += st.tallies[i].commands[op].Load()
		}
		c.Commands[commandName(op)] += n
	}
	for kind, name := range kindNames {
		var d counters.Distribution
		for i := range st.tallies {
			d.Add(&st.tallies[i].latency[kind])
		}
		c.Latency[name] = d
	}
	return c
}
