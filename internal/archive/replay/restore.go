package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// Restore writes the state of a database at a target as a backup. databases are one or more of one archive. If
// there are several, the target must be a time that only one of them covers.
//
// After an error, what was written is no valid backup. The error is a *TargetError, an *archive.DamageError,
// an *archive.KeyError, ErrNoShard, ErrInconsistent, or that of a file or the Store.
func Restore(ctx context.Context, databases []*archive.Database, to io.Writer, options Options) (*Result, error) {
	o := options.withNow()
	outlines, claimed, err := readOutlines(ctx, databases, o)
	if err != nil {
		return nil, err
	}
	o.Now = options.withNow().Now // a live archive has advanced meanwhile
	p, err := choose(ctx, outlines)
	if err != nil {
		return nil, err
	}
	out, err := p.run(ctx)
	if err != nil {
		return nil, err
	}
	defer out.close()
	out.claimed = claimed
	return out.write(ctx, to)
}

// readOutlines returns those of databases, and the highest position of any database in their archive. One of
// the others may have been restored from the same records, and clients may still have its tokens.
func readOutlines(ctx context.Context, databases []*archive.Database, o *Options) (outlines []*outline, highest claim, err error) {
	store := databases[0].Store
	others, err := archive.Identities(ctx, store)
	if err != nil {
		return nil, claim{}, err
	}
	all := slices.Clone(databases)
	for _, identity := range others {
		if !slices.ContainsFunc(databases, func(d *archive.Database) bool { return d.Identity == identity }) {
			all = append(all, &archive.Database{Store: store, Identity: identity})
		}
	}
	for _, d := range all {
		next, err := readOutline(ctx, d, o, nil)
		if err != nil {
			return nil, claim{}, err
		}
		outlines = append(outlines, next)
		highest.raise(next.highest(), next.newestTime())
	}
	return outlines[:len(databases)], highest, nil
}

// A baseError is a failure that an older base may avoid.
type baseError struct{ error }

func (e baseError) Unwrap() error { return e.error }

// errLateBase means that a base may lack items that the result should have.
var errLateBase = errors.New("the base ended after the target")

// run replays from the newest base that gives the right result. The caller closes the output.
func (p *plan) run(ctx context.Context) (*output, error) {
	var damage []error
	for i, base := range slices.Backward(p.bases) {
		out, err := p.runFrom(ctx, base, i == 0)
		_, unusable := errors.AsType[baseError](err)
		if errors.Is(err, ErrInconsistent) { // the base may lack what a record refers to
			unusable = true
			err = fmt.Errorf("replaying from %s: %w", p.BaseName(base), err)
		}
		switch {
		case unusable:
			damage = append(damage, err)
		case err == errLateBase:
		case err != nil:
			return nil, errors.Join(append(damage, err)...)
		default:
			for _, err := range damage {
				out.warn("%v; an older base was used", err)
			}
			for _, err := range p.damage {
				out.warn("%v; this restore did not need it", err)
			}
			p.warnOfTarget(out)
			return out, nil
		}
	}
	return nil, errors.Join(damage...)
}

// warnOfTarget says why the result may not be what the user expects of the target.
func (p *plan) warnOfTarget(out *output) {
	if len(p.rivals) > 0 {
		out.warn("database %s was chosen because only it covers this time, but the archive also has %s; select one with --database",
			p.Identity, strings.Join(p.rivals, ", "))
	}
	if r := p.jumps.found; r != nil {
		out.warn("the clock of shard %d may have been wrong at this time, since it was set back from %s to %s; "+
			"the restore can lack earlier writes or have later ones, so consider --position",
			r.Shard, archive.TimeText(r.From), archive.TimeText(r.To))
	}
	if r := &out.result; r.Time-r.Complete > tolerance && p.options.Shard == nil {
		out.warn("some shards may be restored only to %s, and others to %s; "+
			"--time %[1]s gives one moment of all shards, without the later writes",
			archive.TimeText(r.Complete), archive.TimeText(r.Time))
	}
	isNewest := p.options.Target.kind == latest && p.period == p.periods[len(p.periods)-1]
	if !isNewest || p.period.Last.Stalled == "" {
		return
	}
	loss := "the backup lacks any writes that were acknowledged later"
	if shard := p.options.Shard; shard != nil {
		loss = fmt.Sprintf("unless shard %d has been down since then, the backup lacks its later writes", *shard)
	}
	out.warn("the archive has not advanced since %s, because the server cannot deliver its log (%s); %s",
		archive.TimeText(out.result.Complete), p.period.Last.Stalled, loss)
}

// runFrom returns errLateBase only if there is an older one.
func (p *plan) runFrom(ctx context.Context, base archive.Base, oldest bool) (_ *output, err error) {
	o := p.options
	if o.Target.kind == byTime && p.isLate(base.Ended, o.Target.time) {
		if !oldest {
			return nil, errLateBase
		}
		if o.ExtendTTL {
			detail := "--extend-ttl needs a base that ended earlier, and the oldest ended at " + archive.TimeText(base.Ended)
			return nil, p.refusal(ErrOutside, detail)
		}
	}
	c := &cut{state: newState(o.Prefix, &o.Resources), options: o, after: base.Position, through: p.through, settled: p.period.settled}
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	identity, err := p.load(ctx, base, c.state)
	if err != nil {
		return nil, err
	}
	if _, err := p.replay(ctx, p.period, base, c); err != nil {
		return nil, err
	}
	if c.ambiguous {
		return nil, p.ambiguityAfter(ctx, c)
	}
	if c.precedesDatabase() {
		return nil, p.refusal(ErrOutside, beforeDatabase)
	}
	result := Result{Database: p.Identity, Time: o.Target.time}
	if o.Target.kind != byTime {
		c.position = p.through
		if result.Time, err = p.timeOf(c.state, base, oldest); err != nil {
			return nil, err
		}
	}
	result.Complete = p.completeTime(c.state, result.Time)
	// Once the output has begun, it is too late for an older base.
	progress := func(done int) { o.report("checking items", int64(done), spoolSteps) }
	if err := c.checkTouches(ctx, progress); err != nil {
		return nil, err
	}
	return &output{cut: c, identity: identity, result: result}, nil
}

// load is loadBase. It returns a baseError unless an older base would fail in the same way.
func (p *plan) load(ctx context.Context, base archive.Base, s *state) (identity uint64, err error) {
	var localErr error
	identity, err = p.loadBase(ctx, p.period, base, s, func(r *record) error {
		localErr = s.load(r)
		return localErr
	})
	_, lacksKey := errors.AsType[*archive.KeyError](err)
	switch {
	case err == nil, lacksKey, localErr != nil, ctx.Err() != nil:
		return identity, err
	case archive.IsDamage(err):
		return 0, baseError{err}
	}
	if _, storeErr := p.Header(ctx, p.period.Last.Number); storeErr != nil { // the whole Store is unavailable
		return 0, err
	}
	return 0, baseError{err}
}

// timeOf returns the time of a state that was not selected by time, or errLateBase.
func (p *plan) timeOf(s *state, base archive.Base, oldest bool) (int64, error) {
	t := s.clock()
	mark := p.period.Last.Complete.Time
	if p.options.Target.kind == latest && mark <= p.options.Now.UnixMilli() { // the database may have been idle
		t = max(t, mark)
	}
	if len(s.slots.resets) > 0 { // the times of the base are obsolete
		return t, nil
	}
	t = max(t, base.Time)
	switch {
	case !p.isLate(base.Ended, t):
		return t, nil
	case oldest:
		return base.Ended, nil
	}
	return 0, errLateBase
}

// completeTime returns the Result.Complete of a state at time t. The positions of shards drift apart while no
// archiver reads them, so the records after the last mark can end at a different time for each shard.
func (p *plan) completeTime(s *state, t int64) int64 {
	mark := p.period.Last.Complete
	hasShards := s.slots.catalog != nil
	if p.options.Target.kind == latest && hasShards && p.through > mark.Position {
		return min(t, mark.Time)
	}
	return t
}

// isLate reports whether items that had expired when a base ended can belong in the result.
func (p *plan) isLate(ended, target int64) bool {
	return ended > target && (p.options.ExtendTTL || ended > p.options.Now.UnixMilli())
}

// ambiguityAfter returns the error for a time that the replay has found to be ambiguous.
func (p *plan) ambiguityAfter(ctx context.Context, c *cut) error {
	_, last, err := p.crossing(ctx, p.period, p.period.lastEarlier)
	if err != nil {
		return err
	}
	c.lastEarlier = max(last, p.period.marked)
	return c.ambiguity(p.period.First.Run)
}

// ambiguity returns the error for an ambiguous cut.
func (c *cut) ambiguity(run uint64) error {
	refusal := &TargetError{Target: c.options.Target, Reason: ErrAmbiguousTime}
	refusal.propose(run, c.firstLater-1)
	refusal.propose(run, c.lastEarlier)
	return refusal
}

// loadBase passes the records of a base to load, and then resumes s. It returns the identity of the backup.
func (o *outline) loadBase(
	ctx context.Context, p *period, base archive.Base, s *state, load func(*record) error,
) (identity uint64, err error) {
	name := o.BaseName(base)
	var items int64
	err = o.ReadBase(ctx, base, p.First.Recipients, func(backup io.Reader) error {
		info, meta, err := wal.ReadSnapshot(backup, name, 1, func(block []byte) error {
			o.options.report("reading the base", min(items, base.Items), base.Items)
			if err := ctx.Err(); err != nil {
				return err
			}
			n, err := eachInBlock(block, load)
			items += n
			return err
		})
		if _, damaged := errors.AsType[*wal.DamageError](err); damaged {
			return &archive.DamageError{Name: name, Problem: fmt.Sprintf("is not a valid backup: %v", err)}
		} else if err != nil {
			return err
		}
		image, err := store.ParseImage(meta)
		if err != nil || image.Position != base.Position {
			return &archive.DamageError{Name: name, Problem: fmt.Sprintf("is not a backup of position %d", base.Position)}
		}
		identity = info.Identity
		s.resume(image, info.IDs)
		return nil
	})
	return identity, err
}

// replay passes the records after a base to c, as far as it needs them. It returns the number of the
// last segment that it has read, or 0.
func (o *outline) replay(ctx context.Context, p *period, base archive.Base, c *cut) (last uint64, err error) {
	// The first catalog after a base has its owners. It is stored by the time that a header names the base.
	lacksOwners := func() bool { return c.options.Shard != nil && c.slots.catalog == nil }
	if c.through <= base.Position && !lacksOwners() {
		return 0, nil
	}
	named := false
	err = o.segments(ctx, p, base.Segment, func(s *archive.Segment) (more bool, err error) {
		last = s.Number
		if s.Number == base.Segment && s.After > base.Position {
			return false, fmt.Errorf("%w: the segments of the base at position %d begin after it", ErrInconsistent, base.Position)
		}
		if err := s.Each(c.add); err != nil {
			return false, err
		}
		if done := min(s.Through, c.through); done > base.Position {
			o.options.report("replaying the log", int64(done-base.Position), int64(c.through-base.Position))
		}
		named = named || s.Base == base
		return !c.ambiguous && (s.Through < c.through || lacksOwners() && !named), nil
	})
	return last, err
}
