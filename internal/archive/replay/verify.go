package replay

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"

	"weensydb/internal/archive"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
)

// The failures of Verify in an archive whose objects are intact.
var (
	ErrDifference = errors.New("a replay differs from the next base")
	ErrNoBase     = errors.New("no run has a base yet, so nothing can be restored")
)

// A Verification describes a successful Verify.
type Verification struct {
	Segments, Bases int64
	Gaps            int64 // between runs
	Compared        int64 // pairs of bases
	Items           int64 // that were equal in all of them together, including messages

	// LacksKey says that encrypted objects had only their checksums and their order checked.
	LacksKey bool

	Uncompared []Uncompared
}

// An Uncompared is the end of a run, which has no later base to compare a replay with.
type Uncompared struct {
	Run            uint64
	After, Through uint64 // positions
	Bases          int    // of the run; without one, only the checksums were checked
}

// Verify reads all objects of a database from its oldest base on, and compares the replay from each base with the
// next one. It stores nothing. The error is an *archive.DamageError, an *archive.KeyError, ErrDifference,
// ErrNoBase, ErrInconsistent, or that of a file or the Store.
func Verify(ctx context.Context, d *archive.Database, resources Resources) (*Verification, error) {
	const attempts = 3
	for attempt := 1; ; attempt++ {
		v := &verifier{seed: maphash.MakeSeed(), named: map[archive.Base]uint64{}}
		var err error
		if v.outline, err = readOutline(ctx, d, &Options{Resources: resources}, v.noteHeader); err != nil {
			return nil, err
		}
		err = v.run(ctx)
		if err == nil {
			return &v.Verification, nil
		}
		if !archive.IsDamage(err) || attempt == attempts || !v.overtaken(ctx) {
			return nil, err
		}
	}
}

type verifier struct {
	*outline
	Verification
	seed maphash.Seed

	named  map[archive.Base]uint64 // the first segment that names each base
	resets []segmentReset
}

type segmentReset struct {
	segment uint64
	from    int64
}

func (v *verifier) noteHeader(h *archive.Header) {
	if v.named[h.Base] == 0 {
		v.named[h.Base] = h.Number
	}
	for _, r := range h.Resets {
		v.resets = append(v.resets, segmentReset{h.Number, r.From})
	}
}

// overtaken reports whether retention may have deleted objects since the outline was read. It begins with the
// oldest ones.
func (v *verifier) overtaken(ctx context.Context) bool {
	now, err := v.Survey(ctx, nil)
	if err != nil || len(now.Damage) > 0 || len(now.Periods) == 0 || len(v.periods) == 0 {
		return false
	}
	before, after := v.periods[0].Period, now.Periods[0]
	lostBase := len(before.Bases) > 0 && !slices.Contains(after.Bases, before.Bases[0])
	return lostBase || before.First.Number != after.First.Number
}

func (v *verifier) run(ctx context.Context) error {
	if len(v.damage) > 0 {
		return errors.Join(v.damage...)
	}
	for i, p := range v.periods {
		v.Segments += int64(len(p.sums))
		v.Bases += int64(len(p.Bases))
		v.Gaps = int64(i)
		check := v.replayPeriod
		if p.First.Encrypted() && len(v.Keys) == 0 {
			v.LacksKey = true
			check = v.checkSums
		}
		if err := check(ctx, p); err != nil {
			return err
		}
	}
	if v.Bases == 0 && !v.LacksKey {
		return ErrNoBase
	}
	return nil
}

// checkSums needs no key.
func (v *verifier) checkSums(ctx context.Context, p *period) error {
	for i, base := range p.Bases {
		v.options.report("checking bases", int64(i), int64(len(p.Bases)))
		if err := v.ReadBase(ctx, base, nil, nil); err != nil {
			return err
		}
	}
	return v.checkSegments(ctx, p, p.First.Number, p.Last.Number)
}

// checkSegments verifies the checksums of those from first to last. It skips those before the oldest base, which no
// restore needs, and which retention may be deleting.
func (v *verifier) checkSegments(ctx context.Context, p *period, first, last uint64) error {
	if i := slices.IndexFunc(v.periods, func(p *period) bool { return len(p.Bases) > 0 }); i >= 0 {
		first = max(first, v.periods[i].Bases[0].Segment)
	}
	if first > last {
		return nil
	}
	return v.segments(ctx, p, first, func(s *archive.Segment) (bool, error) {
		v.options.report("checking segments", int64(s.Number-first), int64(last-first+1))
		return s.Number < last, nil
	})
}

// replayPeriod replays from each base to the next, and from the last one to the end.
func (v *verifier) replayPeriod(ctx context.Context, p *period) error {
	v.noteUncompared(p)
	unread := p.First.Number
	var replayed *fingerprint // of the previous base's replay
	for i, base := range p.Bases {
		if err := v.checkSegments(ctx, p, unread, base.Segment-1); err != nil {
			return err
		}
		c := &cut{state: newState("", &v.options.Resources), options: v.options, after: base.Position, through: p.Last.Through}
		defer c.close()
		if err := v.loadAndCompare(ctx, p, base, c.state, replayed); err != nil {
			return err
		}
		isLast := i == len(p.Bases)-1
		if !isLast {
			c.through = p.Bases[i+1].Position
		}
		read, err := v.replay(ctx, p, base, c)
		if err != nil {
			return err
		}
		unread = max(unread, base.Segment, read+1)
		// The last replay is drained too, because only that finds a touch without its item.
		step, visit := "checking items", func(*record) error { return nil }
		if !isLast {
			replayed = v.newFingerprint(c.state, base, p.Bases[i+1])
			step, visit = "comparing", replayed.add
		}
		progress := func(done int) { v.options.report(step, int64(done), spoolSteps) }
		if err := c.drain(ctx, progress, visit); err != nil {
			return err
		}
	}
	return v.checkSegments(ctx, p, unread, p.Last.Number)
}

// noteUncompared notes what follows the last base of p, and a base that is the only one.
func (v *verifier) noteUncompared(p *period) {
	end := Uncompared{Run: p.First.Run, After: p.First.After, Through: p.Last.Through, Bases: len(p.Bases)}
	if end.Bases > 0 {
		end.After = p.Bases[end.Bases-1].Position
	}
	if end.Bases < 2 || end.Through > end.After {
		v.Uncompared = append(v.Uncompared, end)
	}
}

// loadAndCompare loads a base into s, and compares it with a replay unless that is nil.
func (v *verifier) loadAndCompare(ctx context.Context, p *period, base archive.Base, s *state, replayed *fingerprint) error {
	if replayed == nil {
		_, err := v.loadBase(ctx, p, base, s, s.load)
		return err
	}
	stored := &fingerprint{seed: v.seed, ignoredUntil: replayed.ignoredUntil}
	_, err := v.loadBase(ctx, p, base, s, func(r *record) error { return errors.Join(stored.add(r), s.load(r)) })
	if err != nil {
		return err
	}
	if stored.count != replayed.count || stored.sum != replayed.sum {
		return fmt.Errorf("%w: the replay to position %d has %d items and messages, which are not the %d of %s",
			ErrDifference, base.Position, replayed.count, stored.count, v.BaseName(base))
	}
	v.Compared++
	v.Items += stored.count
	return nil
}

// newFingerprint returns an empty one for the replay s from one base to the next. It ignores the items that
// any shard's clock may have expired before the next base was complete, because their removal is not logged.
func (v *verifier) newFingerprint(s *state, from, to archive.Base) *fingerprint {
	duration := max(0, to.Ended-to.Began)
	until := max(to.Ended, to.Time+duration, slices.Max(s.clocks[:]))
	for _, r := range v.resets {
		if r.segment >= from.Segment && r.segment <= v.named[to] {
			until = max(until, r.from)
		}
	}
	return &fingerprint{seed: v.seed, ignoredUntil: until}
}

// A fingerprint identifies a set of items and messages, in whatever order they are added.
type fingerprint struct {
	seed         maphash.Seed
	ignoredUntil int64 // an expiry time
	count        int64
	sum          uint64
	buffer       []byte
}

// add omits what a move or a restart changes: positions, access times and spare fields.
func (f *fingerprint) add(r *record) error {
	b := f.buffer[:0]
	switch e := &r.Effects[0]; e.Kind {
	case sent, enqueued:
		b = binary.AppendUvarint(append(b, messageSpace), r.position)
		b = binary.AppendVarint(b, e.Lock.Until)
		b = append(b, e.Lock.Names[0]+" "...)
		b = append(b, e.Lock.Body...)
	case store.Put:
		if expired(e.Item.Expiry, f.ignoredUntil) {
			return nil
		}
		item := store.Effect{Kind: store.Put, Key: e.Key, Item: e.Item}
		if e.FreshCAS {
			item.Item.CAS = r.position
		}
		b = (&store.Record{Effects: []store.Effect{item}}).AppendTo(append(b, itemSpace))
		b = e.AppendValue(b)
	default:
		return recordkind.Skip(recordkind.Archive, e.Kind)
	}
	f.buffer = b
	f.count++
	f.sum += maphash.Bytes(f.seed, b)
	return nil
}
