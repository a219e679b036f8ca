package backend

import (
	"cmp"
	"sync/atomic"
	"time"
)

// The limits of a Pacer's time slice.
const minSlice, maxSlice = 50 * time.Microsecond, 2 * time.Millisecond

// A Pacer makes a goroutine that scans take turns with requests: it runs for a time slice, and then lets
// them go first. The runtime alone would preempt it only after 10 ms. The zero value is ready for use.
type Pacer struct {
	sliceEnd time.Time     // zero before the first Step, and after Suspend
	left     time.Duration // of the slice, at Suspend; negative if it was exceeded
}

// pausedScans counts the Pacers of the process that wait for their turn.
var pausedScans atomic.Int64

// Step is called before each step of the scan, with no lock held.
func (p *Pacer) Step() {
	now := time.Now()
	if p.sliceEnd.IsZero() {
		p.sliceEnd = now.Add(cmp.Or(p.left, minSlice))
	}
	if now.After(p.sliceEnd) {
		scans := pausedScans.Add(1)
		yield()
		pausedScans.Add(-1)
		resumed := time.Now()
		p.sliceEnd = resumed.Add(nextSlice(resumed.Sub(now), scans))
	}
}

// Suspend keeps the rest of the slice for the next Step, so that the time until then does not count as work.
func (p *Pacer) Suspend() {
	if !p.sliceEnd.IsZero() {
		p.left = time.Until(p.sliceEnd)
		p.sliceEnd = time.Time{}
	}
}

// ScanShare returns how long scans may run after a pause. It grows with the pause, so that they also finish
// on a saturated server.
func ScanShare(pause time.Duration) time.Duration { return min(pause/4, maxSlice) }

// nextSlice divides the share among all scans. Otherwise the slices of each would lengthen those of the others.
func nextSlice(pause time.Duration, scans int64) time.Duration {
	return max(ScanShare(pause/time.Duration(scans)), minSlice)
}
