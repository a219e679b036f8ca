package engine

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxUnnoticedStep is how far the wall clock may depart from the trusted time, in ms, and still be followed.
	// It is below clockTolerance, so a clock that hovers at this limit causes no resets.
	maxUnnoticedStep = 1000

	// stepProbation is how long a step of the wall clock may be either right or wrong.
	stepProbation = 15 * time.Minute

	// An upper bound of unknownTime or more says nothing about the time.
	unknownTime = 1 << 59
)

// A TrustedClock keeps a wrong wall clock from expiring items early. It carries the trusted time forward by the
// monotonic clock, and follows the wall clock only while the two agree.
//
// If they disagree on a single node, either may be right. Items then expire by the earlier time, and new TTLs count
// from the later one, until the wall clock has returned or has outlasted stepProbation. A node with other voters
// instead keeps the trusted time within the bounds that a quorum of their clocks gives; see Confine. Its own
// clock then only extends new TTLs, and only during stepProbation.
//
// A node has one TrustedClock, which outlives a reloaded Engine. It is safe for concurrent use.
type TrustedClock struct {
	now     func() time.Time
	elapsed func() time.Duration
	uptime  func() time.Duration // or nil

	agreed  atomic.Int64 // the last wall time, if it was trusted; otherwise math.MinInt64
	present atomic.Int64 // of the last reading

	doubtful atomic.Pointer[judgment] // the last reading, if agreed does not have it

	mu        sync.Mutex // guards the rest, which is in ms
	last      clockSample
	low, high int64 // the bounds of the trusted time; they are equal unless the clock is shared
	shared    bool
	step      int64 // the wall time minus the trusted time, as it was when it last changed
	doubted   int64 // how long the step has lasted
}

type judgment struct {
	wall    int64
	reading clockReading
}

// A clockSample is one moment by each of a node's clocks, in ms.
type clockSample struct{ wall, elapsed, uptime int64 }

// A clockReading has the times that a node acts on, in Unix ms. They are equal while its wall clock is trusted.
type clockReading struct {
	present int64 // items expire by it
	origin  int64 // TTLs and delays count from it
	ceiling int64 // a Table whose clock is far beyond it is reset to it
}

func trustedReading(wall int64) clockReading { return clockReading{wall, wall, wall} }

// NewTrustedClock returns a clock that trusts the present time of now. elapsed is a monotonic clock. uptime, which
// may be nil, is one that also runs while the machine is suspended.
func NewTrustedClock(now func() time.Time, elapsed, uptime func() time.Duration) *TrustedClock {
	c := &TrustedClock{now: now, elapsed: elapsed, uptime: uptime}
	c.agreed.Store(math.MinInt64)
	c.last = c.sample()
	c.low, c.high = c.last.wall, c.last.wall
	c.present.Store(c.last.wall)
	return c
}

func (c *TrustedClock) sample() clockSample {
	s := clockSample{wall: c.now().UnixMilli(), elapsed: c.elapsed().Milliseconds()}
	if c.uptime != nil {
		s.uptime = c.uptime().Milliseconds()
	}
	return s
}

// AwaitQuorum withdraws the trust in the time at which the process has started. Nothing expires until Confine
// or Share is called.
func (c *TrustedClock) AwaitQuorum() {
	c.update(func() { c.shared, c.low, c.high = true, 0, unknownTime })
}

// Share says whether other voters have a say in the time.
func (c *TrustedClock) Share(shared bool) {
	c.update(func() {
		if c.shared && !shared && c.low != c.high {
			c.low, c.high = c.last.wall, c.last.wall
		}
		c.shared = shared
	})
}

// Confine moves the trusted time of a shared clock into a range of Unix ms. The clocks of a quorum have reached
// low, and those of a quorum have not passed high.
func (c *TrustedClock) Confine(low, high int64) {
	c.update(func() {
		if c.shared {
			c.low = min(max(c.low, low), high)
			c.high = min(max(c.high, low), high)
		}
	})
}

// update calls change between two readings.
func (c *TrustedClock) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advanceLocked()
	change()
	c.judgeLocked()
}

// read returns the reading for a time that the caller has just read from the wall clock.
func (c *TrustedClock) read(wall int64) clockReading {
	if wall == c.agreed.Load() {
		return trustedReading(wall)
	}
	if last := c.doubtful.Load(); last != nil && last.wall == wall {
		return last.reading
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advanceLocked()
	return c.judgeLocked()
}

// advanceLocked carries the trusted time forward to a new sample.
func (c *TrustedClock) advanceLocked() {
	s := c.sample()
	passed := s.elapsed - c.last.elapsed
	byWall, byUptime := s.wall-c.last.wall, s.uptime-c.last.uptime
	if suspended := c.uptime != nil && !near(byWall, passed) && near(byWall, byUptime); suspended {
		passed = byUptime
	}
	c.last = s
	c.low += passed
	c.high += passed
	c.doubted += passed
}

func (c *TrustedClock) judgeLocked() clockReading {
	if step := c.last.wall - c.low; !near(step, c.step) {
		c.step, c.doubted = step, 0
	}
	judge := c.judgeAloneLocked
	if c.shared {
		judge = c.judgeSharedLocked
	}
	r := judge(c.last.wall)
	c.present.Store(r.present)
	if r == trustedReading(c.last.wall) {
		c.agreed.Store(c.last.wall)
		c.doubtful.Store(nil)
	} else {
		c.doubtful.Store(&judgment{c.last.wall, r})
		c.agreed.Store(math.MinInt64)
	}
	return r
}

func (c *TrustedClock) judgeAloneLocked(wall int64) clockReading {
	if near(wall, c.low) || c.doubted >= stepProbation.Milliseconds() {
		c.low, c.high, c.step = wall, wall, 0
	}
	earlier := min(wall, c.low)
	return clockReading{present: earlier, origin: max(wall, c.low), ceiling: earlier}
}

func (c *TrustedClock) judgeSharedLocked(wall int64) clockReading {
	r := clockReading{present: c.low, origin: c.high, ceiling: c.high}
	if near(wall, c.low) {
		r.present = wall
	}
	if near(wall, c.high) {
		r.origin, r.ceiling = wall, wall
	}
	if c.high >= unknownTime {
		r.origin = wall
	}
	if c.doubted < stepProbation.Milliseconds() { // it may only be the first to have been corrected
		r.origin = max(r.origin, wall)
	}
	r.origin = max(r.origin, r.present)
	return r
}

func near(a, b int64) bool { return max(a-b, b-a) <= maxUnnoticedStep }
