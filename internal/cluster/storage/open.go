package storage

import (
	"errors"
	"fmt"

	"weensydb/internal/base/errs"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/wal"
)

// Open opens the directory of a member. It reads the log, but not the blocks of the snapshot.
func Open(o Options) (*Storage, error) {
	s, err := open(o)
	return s, Explain(err)
}

const rejoinAdvice = "move the directory away and join the cluster again with an empty one"

// Explain replaces the advice of a wal.DamageError by that for a member. Restoring a backup or
// cutting the log would make it forget votes and entries that the others rely on.
func Explain(err error) error {
	damage, ok := errors.AsType[*wal.DamageError](err)
	if !ok {
		return err
	}
	return errs.Detail(damage, fmt.Sprintf("%s is damaged at byte %d: %s. Nothing was changed. Check the disk, then %s",
		damage.File, damage.Offset, damage.Reason, rejoinAdvice))
}

func open(o Options) (*Storage, error) {
	id, err := o.probe()
	if err != nil {
		return nil, err
	}
	if err := o.completeFor(id); err != nil {
		return nil, err
	}
	dir, err := o.directory()
	if err != nil {
		return nil, err
	}
	var r replay
	logOptions := o.logOptions()
	held := &heldLog{hold: o.Hold}
	if o.Hold != nil {
		o.Hold.Load(dir)
		logOptions.Needed = held.need
	}
	logOptions.OnSnapshot = r.snapshot
	logOptions.OnRecord = func(from wal.Record) error {
		_, err := r.record(from)
		return err
	}
	log, err := wal.Open(logOptions)
	if err != nil {
		return nil, err
	}
	if err := r.finish(); err != nil {
		return nil, errors.Join(err, log.Close())
	}
	s := &Storage{
		options: o, dir: dir, identity: r.meta.Identity, log: log, held: held,
		wake: make(chan struct{}, 1), stop: make(chan struct{}), failed: make(chan struct{}),
		outline: r.outline, state: r.state, newest: r.meta.Checkpoint, stream: r.meta.Stream, position: log.Recovery().Last,
	}
	if err := s.loadPlacement(); err != nil {
		return nil, errors.Join(err, log.Close())
	}
	s.mu.SetRank(lockcheck.Outermost + 2)
	s.onSynced = s.synced
	s.running.Go(s.drain)
	return s, nil
}

// ReadIdentity returns the member that dir belongs to, or an error of Open. It changes nothing.
func ReadIdentity(dir string) (group.Identity, error) { return (&Options{Dir: dir}).probe() }

// ReadCurrentIdentity is like ReadIdentity, but includes a change of address that no snapshot has yet.
func ReadCurrentIdentity(dir wal.FS) (group.Identity, error) {
	id, err := (&Options{FS: dir}).probe()
	if err != nil {
		return id, err
	}
	s := &Storage{dir: dir, identity: id}
	err = s.loadPlacement()
	return s.identity, err
}

// probe returns the identity of a member, or ErrEmpty or ErrSingleNode. It changes nothing.
func (o *Options) probe() (group.Identity, error) {
	member, b, err := wal.Probe(wal.Options{Dir: o.Dir, FS: o.FS})
	switch {
	case errors.Is(err, wal.ErrNoLog):
		return group.Identity{}, ErrEmpty
	case err != nil:
		return group.Identity{}, err
	case !member:
		return group.Identity{}, ErrSingleNode
	case b == nil:
		return group.Identity{}, ErrEmpty
	}
	m, err := parseMeta(b)
	return m.Identity, err
}

// A replay follows the snapshot and the records of a member's directory.
type replay struct {
	meta    meta
	outline outline
	state   group.HardState
}

var errNoSnapshot = errors.New("the snapshot of the cluster member is missing")

func (r *replay) snapshot(s *wal.Snapshot) (err error) {
	if r.meta, err = parseMeta(s.Meta); err != nil {
		return err
	}
	r.outline, r.state = newOutline(r.meta.Base), r.meta.State
	return nil
}

// record returns the parsed record, which is valid as long as the payload.
func (r *replay) record(from wal.Record) (record, error) {
	if r.meta.Stream == 0 {
		return record{}, errNoSnapshot
	}
	rec, err := parseRecord(from)
	switch {
	case err != nil:
		return rec, err
	case rec.entry == nil:
	case from.Stream != r.meta.Stream:
		return rec, fmt.Errorf("entry %d is in stream %d instead of %d", from.Index, from.Stream, r.meta.Stream)
	default:
		err = r.outline.add(rec.entry)
	}
	r.state = group.HardState{Term: rec.state.Term, Vote: rec.state.Vote, Commit: max(r.state.Commit, rec.state.Commit)}
	return rec, err
}

// finish checks that the log reaches the snapshot and the commit index.
func (r *replay) finish() error {
	if r.meta.Stream == 0 {
		return errNoSnapshot
	}
	if c := pointOf(&r.meta.Checkpoint); !r.outline.has(c) || r.state.Commit > r.outline.last() {
		return fmt.Errorf("the log ends at entry %d and lacks committed entries up to %d: %s",
			r.outline.last(), max(c.Index, r.state.Commit), rejoinAdvice)
	}
	return nil
}
