package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/archive"
)

// A plan says where a target is.
type plan struct {
	*outline
	period  *period
	bases   []archive.Base // from which the target can be reached, the oldest first; not empty
	through uint64         // no later record belongs to the target
}

// plan returns a *TargetError if the headers show that the target cannot be restored.
func (o *outline) plan(ctx context.Context) (*plan, error) {
	periods := o.considered()
	switch {
	case len(periods) == 0 && o.options.Run != 0:
		return nil, o.refusal(ErrOutside, fmt.Sprintf("there is no run %d", o.options.Run))
	case len(periods) == 0:
		return nil, o.refusal(ErrOutside, "there is no segment")
	case o.options.Target.kind == byTime:
		return o.planTime(ctx, periods)
	case o.options.Target.kind == byPosition:
		return o.planPosition(periods)
	}
	return o.planLatest(periods[len(periods)-1])
}

func (o *outline) refusal(reason error, detail string) *TargetError {
	e := &TargetError{Target: o.options.Target, Reason: reason, Detail: detail, Ranges: o.ranges()}
	if len(o.damage) > 0 {
		e.Damage = o.damage[0]
	}
	return e
}

// uncovered returns the error for a target that no period can restore. precedes reports whether a time and
// a position are before the target.
func (o *outline) uncovered(periods []*period, precedes func(archive.Mark) bool) *TargetError {
	last := periods[len(periods)-1].Last
	if precedes(archive.Mark{Time: last.Complete.Time, Position: last.Through}) {
		detail := "the archive ends earlier"
		if last.Stalled != "" {
			detail += fmt.Sprintf(", because the server cannot deliver its log (%s)", last.Stalled)
		}
		if o.lostEnd == nil && last.Base != (archive.Base{}) {
			detail += "; --latest restores all of it"
		}
		return o.refusal(ErrOutside, detail)
	}
	for _, p := range periods {
		if len(p.Bases) > 0 && precedes(archive.Mark{Time: p.Bases[0].Time, Position: p.Bases[0].Position}) {
			return o.refusal(ErrGap, "")
		}
	}
	return o.refusal(ErrOutside, "there is no earlier base")
}

func (p *period) basesThat(suit func(archive.Base) bool) []archive.Base {
	return slices.DeleteFunc(slices.Clone(p.Bases), func(b archive.Base) bool { return !suit(b) })
}

func (o *outline) planLatest(p *period) (*plan, error) {
	if len(p.Bases) == 0 {
		reason := ErrOutside
		if len(o.ranges()) > 0 {
			reason = ErrGap
		}
		return nil, o.refusal(reason, fmt.Sprintf("the newest segments, of run %d, follow no base", p.First.Run))
	}
	if p == o.periods[len(o.periods)-1] && o.lostEnd != nil {
		refusal := o.refusal(ErrGap, "")
		refusal.Damage = o.lostEnd
		return nil, refusal
	}
	return &plan{o, p, p.Bases, p.Last.Through}, nil
}

func (o *outline) planPosition(periods []*period) (*plan, error) {
	target := o.options.Target.position
	var found *plan
	runs := map[uint64]bool{}
	for _, p := range periods {
		if target > p.Last.Through {
			continue
		}
		bases := p.basesThat(func(b archive.Base) bool { return b.Position <= target })
		if len(bases) > 0 {
			found = &plan{o, p, bases, target}
		}
		if len(bases) > 0 || target > p.First.After {
			runs[p.First.Run] = true
		}
	}
	switch {
	case found == nil:
		return nil, o.uncovered(periods, func(m archive.Mark) bool { return m.Position < target })
	case len(runs) > 1:
		return nil, o.refusal(ErrAmbiguousPosition, "choose one with --run")
	}
	return found, nil
}

func (o *outline) planTime(ctx context.Context, periods []*period) (*plan, error) {
	target := o.options.Target.time
	var found *plan
	ambiguous := o.repeated
	for _, p := range periods {
		ambiguous = ambiguous || found != nil && p.earliest < target-tolerance
		bases := p.basesThat(func(b archive.Base) bool { return b.Time <= target })
		if !p.complete || len(bases) == 0 {
			continue
		}
		ambiguous = ambiguous || found != nil
		found = &plan{o, p, bases, p.settled}
		if p.lastEarlier != nil {
			found.through = max(p.settled, p.lastEarlier.Through)
		}
	}
	switch {
	case ambiguous:
		return nil, o.ambiguity(ctx, periods)
	case found == nil:
		return nil, o.uncovered(periods, func(m archive.Mark) bool { return m.Time < target })
	}
	return found, nil
}

// ambiguity returns the error for an ambiguous time, with its first and last occurrence in each period.
func (o *outline) ambiguity(ctx context.Context, periods []*period) error {
	refusal := &TargetError{Target: o.options.Target, Reason: ErrAmbiguousTime}
	for _, p := range periods {
		if len(p.Bases) == 0 || p.lastEarlier == nil && p.earliest > o.options.Target.time {
			continue
		}
		first, _, err := o.crossing(ctx, p, p.firstLater)
		if err != nil {
			return err
		}
		_, last, err := o.crossing(ctx, p, p.lastEarlier)
		if err != nil {
			return err
		}
		oldest := p.Bases[0].Position
		if first > oldest {
			refusal.propose(p.First.Run, first-1)
		}
		refusal.propose(p.First.Run, max(last, p.marked, oldest))
	}
	return refusal
}

func (e *TargetError) propose(run, position uint64) {
	if c := (Candidate{run, position}); !slices.Contains(e.Candidates, c) {
		e.Candidates = append(e.Candidates, c)
	}
}

// crossing reads one segment of p, unless h is nil, and returns the positions of its crossing.
func (o *outline) crossing(ctx context.Context, p *period, h *archive.Header) (firstLater, lastEarlier uint64, err error) {
	if h == nil {
		return 0, 0, nil
	}
	var found crossing
	var r record
	err = o.segments(ctx, p, h.Number, func(s *archive.Segment) (bool, error) {
		return false, s.Each(func(raw archive.Record) error {
			err := r.parse(raw)
			if err == nil {
				found.note(&r, o.options.Target.time)
			}
			return err
		})
	})
	return found.firstLater, found.lastEarlier, err
}

// choose returns the plan of the only database, or of the only one that covers a target time.
func choose(ctx context.Context, outlines []*outline) (*plan, error) {
	if len(outlines) == 1 {
		return outlines[0].plan(ctx)
	}
	target := outlines[0].options.Target
	refusal := &TargetError{Target: target, Reason: ErrAmbiguousDatabase}
	for _, o := range outlines {
		refusal.Ranges = append(refusal.Ranges, o.ranges()...)
	}
	if target.kind != byTime {
		return nil, refusal
	}
	var found *plan
	var failure error
	covering := 0
	for _, o := range outlines {
		// A time in a gap may be meant for that database.
		if p, err := o.plan(ctx); !errors.Is(err, ErrOutside) {
			found, failure = p, err
			covering++
		}
	}
	switch covering {
	case 0:
		refusal.Reason = ErrOutside
	case 1:
		if failure == nil {
			found.noteRivals(outlines)
		}
		return found, failure
	}
	return nil, refusal
}

// noteRivals finds the databases that are neither predecessors nor successors of o.
func (o *outline) noteRivals(outlines []*outline) {
	for _, other := range outlines {
		if other == o || len(other.periods) == 0 {
			continue
		}
		if !o.succeeds(other) && !other.succeeds(o) {
			o.rivals = append(o.rivals, other.Identity)
		}
	}
}

// minRestoreJump is a rise of the position that every restore exceeds.
const minRestoreJump = 1 << 32

// succeeds reports whether o looks like a restored replacement of earlier: its archive began after that of earlier
// had ended, and at a far higher position. Both have periods.
func (o *outline) succeeds(earlier *outline) bool {
	first := o.periods[0].First
	last := earlier.periods[len(earlier.periods)-1].Last
	return first.Began >= last.Complete.Time && first.After >= earlier.highest()+minRestoreJump
}
