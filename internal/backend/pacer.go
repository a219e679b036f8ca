package backend

import (
	"sync/atomic"
	"time"
)

// The limits of a Pacer's time slice.
const minSlice, maxSlice = 50 * time.Microsecond, 2 * time.Millisecond

// A Pacer makes a goroutine that scans take turns with requests: it runs for a time slice, and then lets
// them go first. The runtime alone would preempt it only after 10 ms. The zero value is ready for use.
type Pacer struct{ sliceEnd time.Time }

// pausedScans counts the Pacers of the process that wait for their turn.
var pausedScans atomic.Int64

// Step is called before each step of the scan, with no lock held.
func (p *Pacer) Step() {
	now := time.Now()
	switch {
	case p.sliceEnd.IsZero():
		p.sliceEnd = now.Add(minSlice)
	case now.After(p.sliceEnd):
		scans := pausedScans.Add(1)
		yield()
		pausedScans.Add(-1)
		resumed := time.Now()
		p.sliceEnd = resumed.Add(nextSlice(resumed.Sub(now), scans))
	}
}

// nextSlice grows with the pause, so that a scan also finishes on a saturated server. All scans share a
// quarter of it. Otherwise the slices of each would lengthen those of the others.
func nextSlice(pause time.Duration, scans int64) time.Duration {
	return min(max(pause/4/time.Duration(scans), minSlice), maxSlice)
}
