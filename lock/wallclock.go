package lock

import (
	"container/heap"
	"math"
)

// wallCheck is the longest time for which the owner leaves the wall clock unread while a message is delayed, in
// ms. The clock may jump meanwhile.
const wallCheck = 1000

// SetClock sets the wall clock, in Unix ms, which measures delays and ages. now is the same moment by the
// monotonic clock. An owner that uses delays calls it before Decide and Next, and sets Effect.Time.
//
// After Restart, and whenever the wall clock goes back, no delay has more than its full length left. Otherwise
// one that began under a clock that was a year ahead would last for a year.
func (t *Table) SetClock(wall, now int64) {
	wentBack := wall < t.wall
	t.wall, t.wallRead = wall, max(now, t.wallRead)
	if t.clockSet && !wentBack {
		return
	}
	t.clockSet, t.wallSince = true, wall
	for _, m := range t.delays {
		m.due = min(m.at, expiry(wall, m.lease.ttl()))
	}
	heap.Init(&t.delays)
}

// since returns the ms that have passed since a logged time. If that is unknown, or was read from a clock that
// has been set back, the count begins when the wall clock was set.
func (t *Table) since(at int64) int64 {
	if at == 0 || at > t.wall {
		at = t.wallSince
	}
	return t.wall - at
}

// delayDue returns when the next delay may have ended, by the monotonic clock.
func (t *Table) delayDue() int64 {
	if len(t.delays) == 0 {
		return math.MaxInt64
	}
	return t.wallRead + min(t.delays[0].due-t.wall, wallCheck)
}
