package archive

import (
	"context"
	"fmt"
	"math"
	"slices"
)

// A Period is a sequence of segments that continue each other. It is a whole run, unless retention has
// deleted the start of that, or segments are missing or damaged.
type Period struct {
	First, Last *Header
	Bases       []Base // the oldest first; those that exist, and whose replay begins within the period
	Problem     string // why it does not continue the previous period of its run, if there is one
}

// A Survey is the outline of a Database.
type Survey struct {
	Periods []Period // in the order of their segments
	Damage  []error  // the first maxDamage unreadable or missing objects
	LostEnd error    // the damage after the last period, or nil
}

const maxDamage = 20

// Survey reads all headers. If visit is not nil, it is called for each.
func (d *Database) Survey(ctx context.Context, visit func(*Header)) (*Survey, error) {
	s := new(Survey)
	first, err := d.First(ctx)
	if err != nil || first == 0 {
		return s, err
	}
	var damage error // since the last header
	var early Base   // the newest whose replay begins before the first segment
	for h, err := range d.Headers(ctx, first, math.MaxUint64) {
		if IsDamage(err) {
			damage = err
			s.addDamage(err)
			continue
		} else if err != nil {
			return nil, err
		}
		s.add(d, h, damage)
		damage = nil
		if h.Base.Segment != 0 && h.Base.Segment < first {
			early = h.Base
		}
		if visit != nil {
			visit(h)
		}
	}
	s.LostEnd = damage
	var bases []string
	for name, err := range d.Store.List(ctx, d.name(baseDir), "") {
		if err != nil {
			return nil, err
		}
		bases = append(bases, name)
	}
	s.dropDeletedBases(d, bases)
	// Retention deletes a base before its segments.
	if slices.Contains(bases, early.name()) {
		s.addDamage(d.missingSegments(early.Segment, first))
	}
	return s, s.findLostEnd(ctx, d, bases)
}

// findLostEnd looks for a base that is newer than the last header, and whose preceding segment is missing.
// The time tells it from one of an earlier loss, after which an archiver has continued.
func (s *Survey) findLostEnd(ctx context.Context, d *Database, bases []string) error {
	if s.LostEnd != nil || len(s.Periods) == 0 {
		return nil
	}
	last := s.Periods[len(s.Periods)-1].Last
	for _, name := range slices.Backward(bases) {
		b, ok := parseBaseName(name)
		if !ok || b.Segment <= last.Number+1 || b.Began <= last.Complete.Time {
			continue
		}
		_, err := d.Header(ctx, b.Segment-1) // it may have been stored during the survey
		if !IsDamage(err) {
			return err
		}
		s.LostEnd = d.missingSegments(last.Number+1, b.Segment)
		s.addDamage(s.LostEnd)
		break
	}
	return nil
}

// missingSegments returns the damage of the segments from first up to, but without, end.
func (d *Database) missingSegments(first, end uint64) error {
	problem := missing
	if end-first > 1 {
		problem += fmt.Sprintf(", as are the next %d", end-first-1)
	}
	return &DamageError{d.segmentName(first), problem}
}

func (s *Survey) addDamage(err error) {
	if len(s.Damage) < maxDamage {
		s.Damage = append(s.Damage, err)
	}
}

// add continues the last period with h, or begins one.
func (s *Survey) add(d *Database, h *Header, damage error) {
	n := len(s.Periods)
	if n == 0 || !h.Follows(s.Periods[n-1].Last) {
		if n > 0 && damage == nil {
			damage = d.explainBreak(s.Periods[n-1].Last, h)
			if damage != nil {
				s.addDamage(damage)
			}
		}
		period := Period{First: h}
		if damage != nil {
			period.Problem = damage.Error()
		}
		s.Periods = append(s.Periods, period)
	}
	p := &s.Periods[len(s.Periods)-1]
	isNew := p.Last == nil || p.Last.Base != h.Base
	if isNew && h.Base.Segment >= p.First.Number {
		p.Bases = append(p.Bases, h.Base)
	}
	p.Last = h
}

// explainBreak returns the damage between two headers, or nil if h merely begins the next run.
func (d *Database) explainBreak(previous, h *Header) error {
	switch {
	case h.Number > previous.Number+1:
		return d.missingSegments(previous.Number+1, h.Number)
	case h.Run != h.Number:
		return &DamageError{d.segmentName(h.Number), "does not continue the previous segment"}
	}
	return nil
}

// dropDeletedBases removes the bases that have no object. Retention deletes a base before its segments, so
// only the loss of a later base than an existing one, or of the newest, is damage.
func (s *Survey) dropDeletedBases(d *Database, objects []string) {
	exists := map[string]bool{}
	for _, name := range objects {
		exists[name] = true
	}
	var newest Base
	found := false
	for i := range s.Periods {
		p := &s.Periods[i]
		named := p.Bases
		p.Bases = nil
		for _, newest = range named {
			if exists[newest.name()] {
				p.Bases, found = append(p.Bases, newest), true
			} else if found {
				s.addDamage(&DamageError{d.BaseName(newest), missing})
			}
		}
	}
	if !found && newest != (Base{}) {
		s.addDamage(&DamageError{d.BaseName(newest), missing})
	}
}
