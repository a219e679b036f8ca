package counters

import (
	"sync/atomic"
	"time"
)

// Bounds are the inclusive upper bounds of a Histogram's buckets. A last bucket has no bound.
var Bounds = [...]time.Duration{
	25 * time.Microsecond, 50 * time.Microsecond, 100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second,
}

// A Histogram counts durations. It is safe for concurrent use.
type Histogram struct {
	micros atomic.Uint64 // nanoseconds would overflow within days on an overloaded server
	counts [len(Bounds) + 1]atomic.Uint64
}

// Observe records n events that took d each.
func (h *Histogram) Observe(d time.Duration, n uint64) {
	i := 0
	for i < len(Bounds) && d > Bounds[i] {
		i++
	}
	h.counts[i].Add(n)
	h.micros.Add((uint64(d)*n + 500) / 1000)
}

// A Distribution is the content of one or more Histograms.
type Distribution struct {
	Counts [len(Bounds) + 1]uint64 // per bucket, not cumulative
	Micros uint64                  // the sum of the durations
}

// Add adds the content of h.
func (d *Distribution) Add(h *Histogram) {
	for i := range d.Counts {
		d.Counts[i] += h.counts[i].Load()
	}
	d.Micros += h.micros.Load()
}
