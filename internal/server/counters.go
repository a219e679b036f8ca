package server

import (
	"math"
	"sync/atomic"

	"weensydb/internal/backend/counters"
	"weensydb/internal/wire"
)

// stats count what the server has done since it started. The counters never go back:
// "stats reset" only moves the baseline from which the stats command reports them.
type stats struct {
	counters.Requests
	unmetered bool // only BenchmarkOverhead sets it
	baseline  atomic.Pointer[baseline]

	yields  atomic.Uint64
	flushes atomic.Uint64
	metas   atomic.Uint64

	detail detail // last: its switch is read for every key, and must not share a cache line with a counter
}

// newMeter returns the meter of a new session.
func (s *stats) newMeter() meter {
	if s.unmetered {
		return meter{stats: s, skip: math.MaxInt}
	}
	return meter{stats: s, tally: s.NextTally(), skip: firstSample()}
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

// Counters returns the totals of the Server and its Gate, for the metrics of this module.
func (s *Server) Counters() counters.Server { return s.env.stats.Totals(s.env.Gate.Totals()) }
