package replay

import (
	"context"
	"math"
	"slices"

	"weensydb/internal/archive"
)

// An outline is what the headers of a database say about a target.
type outline struct {
	*archive.Database
	options *Options
	periods []*period
	damage  []error
	lostEnd error // see archive.Survey

	// These are for a target time, and disregard the runs that the options exclude.
	shown    bool // a clock has passed the time without a jump
	repeated bool // after that, a clock was set back to before it
	jumps    jumpFinder

	rivals []string // other databases, for which the target may have been meant
}

// A period is an archive.Period, and its relation to a target time.
type period struct {
	archive.Period
	sums []archive.Sum // of its headers

	complete    bool            // it has every write that was acknowledged before the time
	earliest    int64           // the lowest time of its marks
	marked      uint64          // the position of the last mark at or before the time
	settled     uint64          // likewise, maxSkew earlier
	firstLater  *archive.Header // the first segment with a plausible record or reset after the time, or nil
	lastEarlier *archive.Header // the last segment with a record at or before the time, or nil
}

// readOutline passes each header to visit too, unless that is nil.
func readOutline(ctx context.Context, d *archive.Database, options *Options, visit func(*archive.Header)) (*outline, error) {
	o := &outline{Database: d, options: options}
	var previous *archive.Header
	var count int64
	survey, err := d.Survey(ctx, func(h *archive.Header) {
		if previous == nil || !h.Follows(previous) {
			o.periods = append(o.periods, &period{earliest: math.MaxInt64})
		}
		previous = h
		p := o.periods[len(o.periods)-1]
		p.sums = append(p.sums, h.Sum)
		if options.Target.kind == byTime && o.considers(h) {
			o.compareTimes(p, h)
			o.jumps.add(h, options.Target.time)
		}
		if visit != nil {
			visit(h)
		}
		count++
		options.report("reading headers", count, -1)
	})
	if err != nil {
		return nil, err
	}
	for i, p := range survey.Periods {
		o.periods[i].Period = p
	}
	o.damage = survey.Damage
	o.lostEnd = survey.LostEnd
	return o, nil
}

func (o *outline) considers(h *archive.Header) bool {
	return o.options.Run == 0 || o.options.Run == h.Run
}

// compareTimes adds the next header of p.
func (o *outline) compareTimes(p *period, h *archive.Header) {
	target, plausible := o.options.Target.time, o.options.plausible()
	noteLater := func(t int64) {
		if t > target && t <= plausible {
			o.shown = true
			if p.firstLater == nil {
				p.firstLater = h
			}
		}
	}
	for _, times := range h.Shards {
		noteLater(times.Lowest)
		noteLater(times.Highest)
		if times.Lowest <= target {
			p.lastEarlier = h
		}
	}
	for _, r := range h.Resets {
		noteLater(r.From)
		o.repeated = o.repeated || o.shown && r.To <= target && target < r.From
	}
	mark := h.Complete
	if mark.Time == 0 || mark.Time > plausible {
		return
	}
	p.earliest = min(p.earliest, mark.Time)
	p.complete = p.complete || mark.Time >= target
	o.shown = o.shown || mark.Time > target
	if mark.Time <= target {
		p.marked = mark.Position
	}
	if mark.Time < target-maxSkew {
		p.settled = mark.Position
	}
}

// considered returns the periods that the options do not exclude.
func (o *outline) considered() []*period {
	return slices.DeleteFunc(slices.Clone(o.periods), func(p *period) bool { return !o.considers(p.First) })
}

// highest returns the highest position in the archive of the database.
func (o *outline) highest() (position uint64) {
	for _, p := range o.periods {
		position = max(position, p.Last.Through)
	}
	return position
}

// ranges returns what can be restored.
func (o *outline) ranges() (ranges []Range) {
	for _, p := range o.periods {
		if len(p.Bases) == 0 {
			continue
		}
		first := archive.Mark{Time: p.Bases[0].Time, Position: p.Bases[0].Position}
		last := archive.Mark{Time: max(first.Time, p.Last.Complete.Time), Position: p.Last.Through}
		ranges = append(ranges, Range{o.Identity, p.First.Run, first, last})
	}
	return ranges
}

// segments visits those of p from first on, until visit returns false. It compares them with the headers of the
// outline, which may have come from an index.
func (o *outline) segments(ctx context.Context, p *period, first uint64, visit func(*archive.Segment) (more bool, err error)) error {
	for s, err := range o.Segments(ctx, first, p.Last.Number) {
		if err != nil {
			return err
		}
		if s.Sum != p.sums[s.Number-p.First.Number] {
			return &archive.DamageError{Name: s.Name(), Problem: "is not the segment that its index describes"}
		}
		if more, err := visit(s); err != nil || !more {
			return err
		}
	}
	return nil
}
