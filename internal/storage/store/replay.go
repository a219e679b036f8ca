package store

import (
	"errors"

	"weensydb/internal/base/errs"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/recordkind"
)

// ErrMemory is what Replay returns if the limit on memory is below what the
// records leave: it has to be raised.
var ErrMemory = errors.New("store: the data does not fit in the memory limit")

// ErrSystemMemory is the ErrMemory of data that the limit allows, but for which the
// operating system provides no memory.
var ErrSystemMemory = errs.Detail(ErrMemory, "store: the operating system refuses memory for the data: "+
	"free some, or raise the limits of the process (ulimit -d and -v) or of overcommit")

// lack returns the error for n pages that could not be taken.
func (a *Arena) lack(n int) error {
	if a.Shortage(n) == 0 && !a.Supply(n) {
		return ErrSystemMemory
	}
	return ErrMemory
}

// Replay makes a record true again that was appended at position. Records are
// replayed in the order of their positions, before anything else happens. The
// errors are ErrRecord, ErrMemory, and one that names a kind of effect that is out of place.
func (t *Table) Replay(position uint64, record []byte) error {
	err := t.replayRecord(position, record, withinLimit, nil)
	if err == nil {
		t.last = position
	}
	return err
}

// A bound says how much memory replayed records may take.
type bound bool

const (
	withinLimit bound = false
	beyondLimit bound = true // as much as the system provides
)

// replayRecord applies each effect of a record. With a Replayer l, the changes of items go to its workers instead.
func (t *Table) replayRecord(position uint64, record []byte, b bound, l *Replayer) error {
	r := newReader(record)
	now := int64(r.Uvarint())
	if !r.More() {
		return ErrRecord
	}
	for e := new(Effect); r.More(); {
		r.read(e, now)
		if r.Bad {
			return ErrRecord
		}
		if e.Kind == Note { // It depends on nothing that a Replayer has queued.
			if err := t.sessions.replay(position, e, now); err != nil {
				return err
			}
			continue
		}
		if l != nil && e.changesItem() {
			if err := l.change(position, e); err != nil {
				return err
			}
			continue
		}
		if l != nil {
			if err := l.before(e); err != nil {
				return err
			}
		}
		if e.concernsPrepared() { // The rest of the record belongs to it.
			rec, err := ParseRecord(record)
			if err != nil {
				return err
			}
			if err := t.replayPrepared(position, &rec, b); err != nil {
				return err
			}
			break
		}
		if e.Kind == ClockReset {
			t.replayClockReset(position, e.Item.Expiry, now)
			continue
		}
		if err := t.replay(position, e, b); err != nil {
			return err
		}
	}
	if l != nil {
		l.clock = max(l.clock, now)
		return nil
	}
	t.clock.advance(now)
	return nil
}

func (t *Table) replay(position uint64, e *Effect, b bound) error {
	if t.selection != nil {
		return t.selection.replay(t, position, e)
	}
	return t.replayEffect(position, e, b)
}

func (t *Table) replayEffect(position uint64, e *Effect, b bound) error {
	switch e.Kind {
	case Put, Remove, Retime:
		return t.replayItem(position, e, b)
	case Kind(lock.Grant), Kind(lock.Renewed), Kind(lock.Released), Kind(lock.Expired), Kind(lock.Sent),
		Kind(lock.Taken), Kind(lock.Returned), Kind(lock.Removed), Kind(lock.Answered), Kind(lock.Forgot),
		Kind(lock.Enqueued), Kind(lock.Deferred):
		return t.replayLock(position, e.Lock, b)
	case Annotate:
		t.replayAnnotation(position, e)
	case FlushAt, FlushIt:
		t.replayFlush(position, e)
	case Silent: // It only keeps watches from delivering the record.
	default:
		return recordkind.UnhandledError(e.Kind)
	}
	return nil
}

// Restore puts back an item of a snapshot, as Sink.Item was given it. It may be
// called from several goroutines, before anything else happens. The errors are
// those of Replay.
func (t *Table) Restore(position uint64, record []byte) error {
	r := newReader(record)
	now := int64(r.Uvarint())
	var e Effect
	r.read(&e, now)
	switch {
	case r.Bad || !recordkind.Table[e.Kind].InSnapshot:
		return ErrRecord
	case e.concernsPrepared():
		return t.locks.restorePrepared(position, record)
	case len(r.Rest) > 0:
		return ErrRecord
	case e.Kind == Note:
		return t.sessions.replay(position, &e, 0)
	case e.Lock != nil:
		return t.restoreLock(position, e.Lock)
	}
	return t.replay(position, &e, withinLimit)
}
