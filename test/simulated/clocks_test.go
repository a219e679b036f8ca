package simulated

import (
	"maps"
	"math"
	"slices"
	"time"
)

// never is later than any time of a run.
const never = time.Duration(math.MaxInt64 / 2)

// resetAfter is how far a database's clock may be ahead of its leader's before it is set back.
const resetAfter = 2 * time.Second

// clocks is the history of the machines' wall clocks. A reading, like a time, counts from the start of the run.
type clocks struct {
	skews  map[*machine]time.Duration
	epochs []epoch
}

// An epoch is a time in which no clock is set.
type epoch struct {
	from, to  time.Duration
	low, high time.Duration // of the skews
	plausible time.Duration // the highest skew that is not hours ahead, or else -never
}

func (m *machine) setSkew(skew time.Duration) {
	m.SetSkew(skew)
	c, now := &m.world.clocks, m.world.now()
	if c.skews == nil {
		c.skews = map[*machine]time.Duration{}
	} else {
		c.epochs[len(c.epochs)-1].to = now
	}
	c.skews[m] = skew
	skews := slices.Collect(maps.Values(c.skews))
	plausible := -never
	for _, skew := range skews {
		if skew <= time.Hour {
			plausible = max(plausible, skew)
		}
	}
	c.epochs = append(c.epochs, epoch{now, never, slices.Min(skews), slices.Max(skews), plausible})
}

func (w *world) correctClocks() {
	for m, skew := range w.clocks.skews {
		if skew != m.usualSkew {
			m.setSkew(m.usualSkew)
		}
	}
}

// lowest returns the lowest reading of any clock between two times.
func (c *clocks) lowest(from, to time.Duration) time.Duration {
	reading := never
	for _, e := range c.epochs {
		if e.from <= to && e.to >= from {
			reading = min(reading, max(e.from, from)+e.low)
		}
	}
	return reading
}

// highest returns the highest reading of any clock between two times.
func (c *clocks) highest(from, to time.Duration) (reading time.Duration) {
	for _, e := range c.epochs {
		if e.from <= to && e.to >= from {
			reading = max(reading, min(e.to, to)+e.high)
		}
	}
	return reading
}

// highestInDatabase is highest for the clocks of the shards, which may have kept an earlier reading.
func (c *clocks) highestInDatabase(from, to time.Duration) time.Duration {
	return min(c.highest(0, to), c.highest(from, to)+resetAfter)
}

// passed returns the time after which all clocks stay beyond a reading.
func (c *clocks) passed(reading time.Duration) (t time.Duration) {
	for _, e := range c.epochs {
		if e.from+e.low <= reading {
			t = min(e.to, reading-e.low)
		}
	}
	return t
}

// wentBack reports whether a clock has ever been more than resetAfter behind an earlier reading of any clock.
func (c *clocks) wentBack() bool {
	return slices.ContainsFunc(c.epochs, func(e epoch) bool { return c.highest(0, e.from)-(e.from+e.low) > resetAfter })
}

// contradict reports whether one clock has passed a reading, and the same or another one has then shown an
// earlier reading, more than resetAfter behind. It ignores a clock that was hours ahead only before a time.
func (c *clocks) contradict(reading, forgiven time.Duration) bool {
	for i, first := range c.epochs {
		if first.to < forgiven {
			first.high = first.plausible
		}
		for _, second := range c.epochs[i:] {
			crosses := first.to+first.high > reading && second.from+second.low <= reading+time.Millisecond
			elapsed := max(0, second.from-first.to)
			if crosses && first.high-second.low-elapsed > resetAfter-time.Millisecond {
				return true
			}
		}
	}
	return false
}
