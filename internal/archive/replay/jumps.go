package replay

import "weensydb/internal/archive"

// A jumpFinder looks for a clock that was wrong at a target time.
//
// Only a step back is logged. A step forward shows as a hole among the times in the headers. A reset and a hole of
// about its size enclose a period with a wrong clock: that was ahead if the hole comes first, and otherwise behind.
// An idle database or an outage of the archiver also leaves a hole, so the result justifies only a warning.
type jumpFinder struct {
	found *archive.Reset // that begins or ends such a period around the target, or nil

	clocks []clockTrace // by shard
	mark   int64        // the time of the last one
}

// A clockTrace describes the times of one shard since its last reset.
type clockTrace struct {
	highest    int64
	holeBefore int64          // the largest that began at or before the target
	holeAfter  int64          // the largest that began later
	setBack    *archive.Reset // that no hole has matched yet, or nil
}

// add takes the next header.
func (f *jumpFinder) add(h *archive.Header, target int64) {
	for _, times := range h.Shards {
		f.advance(f.clock(times.Shard), times.Lowest, target)
		f.advance(f.clock(times.Shard), times.Highest, target)
	}
	for i := range h.Resets {
		f.reset(&h.Resets[i], target)
	}
	// A mark may be older than a reset in its segment, and later headers repeat it.
	isCurrent := h.Complete.Time != f.mark && len(h.Resets) == 0
	f.mark = h.Complete.Time
	if !isCurrent {
		return
	}
	for i := range f.clocks {
		f.advance(&f.clocks[i], f.mark, target)
	}
}

func (f *jumpFinder) clock(shard int) *clockTrace {
	for len(f.clocks) <= shard {
		f.clocks = append(f.clocks, clockTrace{highest: f.mark})
	}
	return &f.clocks[shard]
}

// matches reports whether a hole is large enough to be the opposite step of r.
func matches(hole int64, r *archive.Reset) bool { return hole >= (r.From-r.To)/10*9 }

// advance notes a reading of a clock.
func (f *jumpFinder) advance(c *clockTrace, reading, target int64) {
	previous := c.highest
	c.highest = max(previous, reading)
	if previous == 0 {
		return
	}
	hole := c.highest - previous
	switch {
	case c.setBack != nil && matches(hole, c.setBack):
		wasBehind := c.setBack.From <= target && target < reading
		if wasBehind {
			f.found = c.setBack
		}
		c.setBack = nil
	case previous <= target:
		c.holeBefore = max(c.holeBefore, hole)
	default:
		c.holeAfter = max(c.holeAfter, hole)
	}
}

func (f *jumpFinder) reset(r *archive.Reset, target int64) {
	c := f.clock(r.Shard)
	f.advance(c, r.From, target)
	jumpedBefore, jumpedAfter := matches(c.holeBefore, r), matches(c.holeAfter, r)
	wasAhead := jumpedBefore && !jumpedAfter && target < r.To
	if wasAhead {
		f.found = r
	}
	*c = clockTrace{highest: r.To}
	if !jumpedBefore && !jumpedAfter {
		c.setBack = r
	}
}
