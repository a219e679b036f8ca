package lock

import (
	"container/heap"
	"math"
)

const (
	// wallCheck is the longest time for which the owner leaves the wall clock unread while a message is delayed, in
	// ms. The clock may jump meanwhile.
	wallCheck = 1000

	// minJump is how far the wall clock must outrun the monotonic one between two readings to count as set forward.
	minJump = 2 * wallCheck
)

// SetClock sets the wall clock, in Unix ms, which measures delays and ages. now is the same moment by the
// monotonic clock. An owner that uses delays calls it before Decide and Next, and sets Effect.Time.
//
// After Restart, and whenever the wall clock goes back, no delay has more than its full length left. Otherwise
// one that began under a clock that was a year ahead would last for a year. A later jump forward ends no delay
// before its logged time.
func (t *Table) SetClock(wall, now int64) {
	now = max(now, t.wallRead)
	wentBack, jump := wall < t.wall, (wall-t.wall)-(now-t.wallRead)
	t.wall, t.wallRead = wall, now
	switch {
	case !t.clockSet || wentBack:
		t.clockSet, t.wallSince = true, wall
		t.limitDelays(func(m *message) int64 { return expiry(wall, m.lease.ttl()) })
	case t.shortened && jump > minJump:
		t.limitDelays(func(m *message) int64 { return m.due + jump })
	}
}

// SetLead is for an owner that may doubt its wall clock. lead returns how far the other candidate for the time is
// ahead of the one given to SetClock, in ms. A new delay is logged by that later time, so that it does not end
// early if the clock jumps there. Until then it lasts only its length.
func (t *Table) SetLead(lead func() int64) { t.lead = lead }

// delayEnd returns the time to log for a delay that begins now.
func (t *Table) delayEnd(length int64) int64 {
	if t.lead == nil {
		return expiry(t.wall, length)
	}
	return expiry(t.wall+t.lead(), length)
}

// discountLead limits a delay that has just begun to its length.
func (t *Table) discountLead(m *message) {
	if t.replaying || !t.clockSet || t.lead == nil {
		return
	}
	m.due = min(m.at, expiry(t.wall, m.lease.ttl()))
	t.shortened = t.shortened || m.due < m.at
}

// limitDelays lets each delay end at its logged time, or at its limit if that is earlier.
func (t *Table) limitDelays(limit func(*message) int64) {
	t.shortened = false
	for _, m := range t.delays {
		m.due = min(m.at, limit(m))
		t.shortened = t.shortened || m.due < m.at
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
