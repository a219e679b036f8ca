package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"weensydb/internal/archive"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// A Change is a Put, Remove or FlushIt that has taken effect, or a Retime whose value is not in the archive.
type Change struct {
	store.Effect        // without FreshCAS
	Time         int64  // in Unix ms; for a transaction, that of its commit or decision
	Position     uint64 // likewise
	Shard        *int   // the only one that a flush has emptied, or nil
}

// A Listing selects the changes that a restore to Until includes, and one to the moment before Since does not.
// They come in the order of the log, because times do not give the order of a key's changes.
type Listing struct {
	Since, Until int64 // Unix ms
	Prefix       string

	Visit   func(*Change) error // the change is valid only during the call
	Problem func(error)         // gets each reason why changes can be missing; the listing continues
}

// Run lists the changes of the only database, or of the only one that was archived during the range. It returns
// the first and the last time at which that archive is complete. Its errors are ErrAmbiguousDatabase, those of
// Visit, and those of reading an object.
func (l *Listing) Run(ctx context.Context, databases []*archive.Database) (from, to int64, err error) {
	o, first, err := l.choose(ctx, databases)
	if err != nil {
		return 0, 0, err
	}
	for i, p := range o.periods {
		if i > 0 {
			l.checkGap(o.periods[i-1], p)
		}
		if p.Last.Number < first || p.lastEarlier == nil {
			continue
		}
		bases := p.basesThat(func(b archive.Base) bool { return b.Time < l.Since })
		if err := l.list(ctx, o, p, bases); err != nil {
			return 0, 0, err
		}
	}
	last := o.periods[len(o.periods)-1].Last
	from, to = o.periods[0].start(), cmp.Or(last.Complete.Time, last.Began)
	if len(o.damage) > 0 && l.Since < from && o.periods[0].First.Number > 1 {
		l.Problem(o.damage[0]) // it may be why the archive begins so late
	}
	if o.lostEnd != nil && l.Until >= to {
		l.Problem(o.lostEnd)
	}
	return from, to, nil
}

// choose also returns the number of the first segment that has a record from Since on.
func (l *Listing) choose(ctx context.Context, databases []*archive.Database) (found *outline, first uint64, err error) {
	for _, d := range databases {
		reached := uint64(math.MaxUint64)
		o, err := readOutline(ctx, d, Options{Target: AtTime(l.Until)}.withNow(), func(h *archive.Header) {
			if slices.ContainsFunc(h.Shards, func(t archive.Times) bool { return t.Highest >= l.Since }) {
				reached = min(reached, h.Number)
			}
		})
		switch {
		case err != nil:
			return nil, 0, err
		case len(o.periods) == 0:
			return nil, 0, errors.Join(fmt.Errorf("database %s has no readable segment", d.Identity), o.lostEnd)
		case len(databases) > 1 && (o.newestTime() < l.Since || o.periods[0].start() > l.Until):
			continue
		case found != nil:
			return nil, 0, ErrAmbiguousDatabase
		}
		found, first = o, reached
	}
	if found == nil {
		return nil, 0, errors.New("no database was archived during this range of time")
	}
	return found, first, nil
}

// start returns a time after which p has every record.
func (p *period) start() int64 {
	if p.First.Number == p.First.Run {
		return p.First.Began
	}
	start := p.First.Complete.Time
	for _, times := range p.First.Shards {
		start = max(start, times.Highest)
	}
	return start
}

// checkGap reports the break between two periods, if it is in the range.
func (l *Listing) checkGap(previous, p *period) {
	from, to := previous.Last.Complete.Time, p.start()
	if max(from, to) < l.Since || min(from, to) > l.Until {
		return
	}
	cause := cmp.Or(p.Problem, p.First.Cause)
	if p.First.After < previous.Last.Through {
		cause += "; positions repeat after it, so the database may have lost earlier changes"
	}
	l.Problem(fmt.Errorf("the archive has a gap from %s to %s: %s", archive.TimeText(from), archive.TimeText(to), cause))
}

// list replays a period to both ends of the range, and visits what only the later replay applies. It begins
// with the last intact one of bases, or else with the period's first segment.
func (l *Listing) list(ctx context.Context, o *outline, p *period, bases []archive.Base) error {
	before, through := l.newCut(l.Since-1), l.newCut(l.Until)
	defer before.close()
	defer through.close()
	first := p.First.Number
	if len(bases) > 0 {
		first = bases[len(bases)-1].Segment
	}
	touched := l.findTouched(ctx, o, p, first)
	defer touched.close()
	through.observe = touched.note
	if len(bases) > 0 {
		base := bases[len(bases)-1] // it has the transactions that were prepared earlier
		load := func(r *record) error { return errors.Join(before.load(r), through.load(r)) }
		if _, err := o.loadBase(ctx, p, base, through.state, load); archive.IsDamage(err) {
			return l.list(ctx, o, p, bases[:len(bases)-1])
		} else if err != nil {
			return err
		}
		before.after, through.after = base.Position, base.Position
	} else if len(touched.places) > 0 && len(p.Bases) > 0 {
		if err := touched.loadLater(ctx, o, p, p.Bases[0]); err != nil {
			return err
		}
	}
	through.observe = func(r *record, e *store.Effect) error {
		if err := touched.note(r, e); err != nil || !before.stopped[through.next.shard] {
			return err
		}
		change := through.describe(r, e)
		if err := touched.expand(change); err != nil {
			return err
		}
		return l.Visit(change)
	}
	add := func(raw archive.Record) error {
		if err := before.add(raw); err != nil && !errors.Is(err, ErrInconsistent) {
			return err
		}
		err := through.add(raw)
		if !errors.Is(err, ErrInconsistent) {
			return err
		}
		if before.stopped[raw.Shard] {
			l.Problem(fmt.Errorf("the archive lacks the start of the transaction at position %d", raw.Position))
		}
		return nil
	}
	err := o.segments(ctx, p, first, func(s *archive.Segment) (more bool, err error) {
		return s.Number < p.lastEarlier.Number, s.Each(add)
	})
	if before.ambiguous || through.ambiguous {
		l.Problem(fmt.Errorf("the range of time %w", ErrAmbiguousTime))
	}
	return err
}

// newCut returns one that keeps neither items nor messages.
func (l *Listing) newCut(time int64) *cut {
	o := Options{Target: AtTime(time)}.withNow()
	c := &cut{state: newState(l.Prefix, &o.Resources), options: o, through: math.MaxUint64}
	c.observe = func(*record, *store.Effect) error { return nil }
	return c
}

// describe returns the change for an effect of r, which is the current record or a promise that this commits.
func (c *cut) describe(r *record, e *store.Effect) *Change {
	change := &Change{Effect: *e, Time: c.next.Now, Position: c.next.position}
	switch {
	case e.Kind == store.FlushIt && c.slots.floor != r.position && (c.slots.catalog != nil || r.shard != 0):
		change.Shard = &r.shard
	case e.Kind == store.Put && c.slots.flushed(slot.Of(e.Key), r.position):
		change.Effect = store.Effect{Kind: store.Remove, Key: e.Key}
	case e.FreshCAS:
		change.FreshCAS, change.Item.CAS = false, r.position
	}
	return change
}
