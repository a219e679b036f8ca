package gather

import (
	"testing"
	"time"
)

// Package wal tests the waits for clients in lockstep, with a model of its writer.
func TestBrief(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		requests                    int
		after, fsync, fastest, took time.Duration
		want                        time.Duration
	}{
		"many requests in flight, but few per second": {2, ms, 2 * ms, 22 * ms, 23 * ms, 0},
		"dense, on idle CPUs":                         {50, ms, ms / 10, ms / 2, ms / 2, cpuTime},
		"dense, on busy CPUs":                         {50, ms, ms, ms / 2, 5 * ms / 4, 5 * ms / 4},
		"dense, with a queue at a slow disk":          {50, ms, 2 * ms, 3 * ms, 4 * ms, cpuTime},
		"dense, with a varying network":               {50, ms, ms / 10, 20 * ms, 30 * ms, cpuTime},
	} {
		var p Policy
		p.Synced(c.fsync)
		batch := Batch{Requests: c.requests, Active: 500, After: c.after, Took: c.fastest, Synced: true}
		p.Done(batch)
		batch.Took = c.took
		for range 100 {
			p.Done(batch)
		}
		if got := p.brief().Round(time.Microsecond); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
		if overlaps := p.Gap() < c.took; overlaps != (c.fastest >= local) {
			t.Errorf("%s: the gap between batches of %v is %v", name, c.took, p.Gap())
		}
	}
}
