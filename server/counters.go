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

	yields       atomic.Uint64
	flushes      atomic.Uint64
	metas        atomic.Uint64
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
func (e *env) countError(line string) {
	switch line {
	case wire.ErrTooLarge:
		e.Gate.TooLarge.Add(1)
	case wire.ErrNoMemory:
		e.Gate.NoMemory.Add(1)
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

// Counters returns the totals of the Server and its Gate, for the metrics of this module.
func (s *Server) Counters() counters.Server {
	st, c := &s.env.stats, s.env.Gate.Totals()
	c.Commands, c.Latency = map[string]uint64{}, map[string]counters.Distribution{}
	c.SlowRequests, c.Watchers, c.SlowWatchers = st.slowRequests.Load(), st.watchers.Load(), st.slowWatchers.Load()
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
