package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math"
	"path"
	"slices"
)

// ErrHold says that nothing was deleted, because the object HOLD exists.
var ErrHold = errors.New("the archive has an object named " + holdName + ", so nothing is deleted")

// CheckHold returns ErrHold if nothing may be deleted.
func (d *Database) CheckHold(ctx context.Context) error {
	_, err := readRange(ctx, d.Store, holdName, 1)
	if err == nil {
		return ErrHold
	} else if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// maxPruneSteps limits how many restorable bases one Prune deletes, and thus the harm of a clock that is far ahead.
const maxPruneSteps = 2

// A Cutoff is the time up to which bases are old, by each of the two clocks.
type Cutoff struct{ Server, Archiver int64 }

func (c Cutoff) covers(b Base) bool { return b.Ended <= c.Server && b.Stored <= c.Archiver }

// restorableFrom reports whether a base is old and can restore the time of the cutoff. An old base cannot if one
// shard's clock was ahead during the backup.
func (c Cutoff) restorableFrom(b Base) bool { return c.covers(b) && b.Time <= c.Server }

// firstToKeep returns the index of a later base that can restore the cutoff, or 0 if there is none. The search ends
// at the first base that is not old: after a clock was set back, a base can look older than its predecessors.
func (c Cutoff) firstToKeep(bases []Base) int {
	first, steps := 0, 0
	for i := 1; steps < maxPruneSteps && i < len(bases) && c.covers(bases[i]); i++ {
		if c.restorableFrom(bases[i]) {
			first = i
			steps++
		}
	}
	return first
}

// Prune deletes the bases that precede firstToKeep, and then the segments that no remaining base needs. It returns
// the number of deleted bases, and an error if an object that is due remains, as in a bucket whose lock is longer
// than the retention. What precedes that object is still deleted.
func (d *Database) Prune(ctx context.Context, old Cutoff) (int, error) {
	if err := d.CheckHold(ctx); err != nil {
		return 0, err
	}
	survey, err := d.Survey(ctx, nil)
	if err != nil {
		return 0, err
	}
	var bases []Base
	for _, period := range survey.Periods {
		bases = append(bases, period.Bases...)
	}
	if len(bases) == 0 {
		return 0, nil
	}
	pruned := old.firstToKeep(bases)
	// Damage may hide an earlier base, which only an old one makes unnecessary.
	if len(survey.Damage) > 0 && !old.restorableFrom(bases[pruned]) {
		return 0, nil
	}
	unused := d.unusedBases(ctx, bases[pruned:], len(survey.Damage) > 0)
	oldest := bases[pruned]
	stuck, refusal := d.deleteBases(ctx, unused, oldest)
	if stuck == "" && refusal != nil {
		return 0, refusal
	}
	needed := oldest.Segment
	if remaining, ok := parseBaseName(stuck); ok {
		needed = min(needed, remaining.Segment)
		pruned = slices.IndexFunc(bases, func(b Base) bool { return b.name() >= stuck })
	}
	err = cmp.Or(refusal, d.deleteLog(ctx, needed))
	if isDue := old.covers(oldest); err != nil && isDue { // what precedes the first base can be as young as that
		return pruned, fmt.Errorf("%w; if the bucket has a lock, make --keep longer than that", err)
	}
	return pruned, nil
}

// deleteBases deletes objects in order, until one fails. A lock protects the later ones for longer, and a survey
// would take their absence for damage. If that object precedes the first base to keep, deleteBases returns its
// name with the error. Otherwise it is from a recent interrupted upload, which can wait.
func (d *Database) deleteBases(ctx context.Context, names iter.Seq2[string, error], keep Base) (stuck string, _ error) {
	for name, err := range names {
		if err != nil {
			return "", err
		}
		err := d.Store.Delete(ctx, name)
		if err != nil && name < d.BaseName(keep) {
			return path.Base(name), err
		} else if err != nil {
			break
		}
	}
	return "", nil
}

// deleteLog deletes the segments before end, oldest first, until one fails. It then deletes the indexes that
// have no segments left.
func (d *Database) deleteLog(ctx context.Context, end uint64) error {
	refusal := d.deleteAll(ctx, d.namesBelow(ctx, logDir, end))
	first, err := d.First(ctx)
	if err == nil {
		err = d.deleteAll(ctx, d.namesBelow(ctx, indexDir, min(first, end)/IndexSize))
	}
	return cmp.Or(refusal, err)
}

// unusedBases returns the objects of the bases before those to keep, and of the interrupted uploads among
// those. A base whose header is damaged looks like such an upload, so with damage these stay.
func (d *Database) unusedBases(ctx context.Context, keep []Base, damage bool) iter.Seq2[string, error] {
	kept := map[string]bool{}
	for _, b := range keep {
		kept[b.name()] = true
	}
	limit := keep[len(keep)-1].name()
	if damage {
		limit = keep[0].name()
	}
	return func(yield func(string, error) bool) {
		for name, err := range d.Store.List(ctx, d.name(baseDir), "") {
			_, isBase := parseBaseName(name)
			unused := isBase && name < limit && !kept[name]
			if (unused || err != nil) && !yield(d.name(baseDir+"/"+name), err) {
				return
			}
		}
	}
}

// namesBelow returns the objects of a directory whose numbers are less than end.
func (d *Database) namesBelow(ctx context.Context, dir string, end uint64) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for n, err := range d.listNumbers(ctx, dir, 0) {
			if err == nil && n >= end || !yield(d.name(dir+"/"+numberName(n)), err) {
				return
			}
		}
	}
}

func (d *Database) deleteAll(ctx context.Context, names iter.Seq2[string, error]) error {
	remove := func(ctx context.Context, name string) (string, error) { return name, d.Store.Delete(ctx, name) }
	for _, err := range ahead(ctx, names, remove) {
		if err != nil {
			return err
		}
	}
	return nil
}

// Forget deletes all objects of the database. The segments go last, so it can be repeated after an interruption.
func (d *Database) Forget(ctx context.Context) error {
	if err := d.CheckHold(ctx); err != nil {
		return err
	}
	if err := d.Store.Delete(ctx, d.name(verifiedName)); err != nil {
		return err
	}
	afterAll := []Base{{Segment: 999_999_999_999}}
	for _, names := range []iter.Seq2[string, error]{
		d.unusedBases(ctx, afterAll, false),
		d.namesBelow(ctx, indexDir, math.MaxUint64),
		d.namesBelow(ctx, logDir, math.MaxUint64),
	} {
		if err := d.deleteAll(ctx, names); err != nil {
			return err
		}
	}
	return nil
}
