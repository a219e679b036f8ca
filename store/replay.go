package store

import (
	"bytes"
	"errors"
	"slices"

	"weensydb/lock"
)

// ErrMemory is what Replay returns if the limit on memory is below what the
// records leave: it has to be raised.
var ErrMemory = errors.New("store: the data does not fit in the memory limit")

// Replay makes a record true again that was appended at position. Records are
// replayed in the order of their positions, before anything else happens. The
// errors are ErrRecord and ErrMemory.
func (t *Table) Replay(position uint64, record []byte) error {
	r := newReader(record)
	now := int64(r.Uvarint())
	n := 0
	for ; r.More(); n++ {
		e := r.effect(now)
		if r.Bad {
			break
		}
		if e.isNote() { // what follows it belongs to it
			rec, err := ParseRecord(record)
			if err != nil {
				return err
			}
			if err := t.replayNote(position, &rec); err != nil {
				return err
			}
			r.Rest = nil
			continue
		}
		if e.Kind == ClockReset {
			t.lockAll()
			t.applyResetLocked(e.Item.Expiry, now, position)
			t.unlockAll()
			continue
		}
		if err := t.replay(position, &e); err != nil {
			return err
		}
	}
	if r.Bad || n == 0 {
		return ErrRecord
	}
	t.advance(now)
	t.last = position
	return nil
}

func (t *Table) replay(position uint64, e *Effect) error {
	if e.Lock != nil {
		return t.replayLock(position, e.Lock)
	}
	if e.Kind == FlushAt || e.Kind == FlushIt {
		t.applyFlush(e, position)
		return nil
	}
	i, tag := t.place(e.Key)
	for {
		short := t.replayOne(&t.stripes[i], tag, position, e)
		if short == 0 {
			return nil
		}
		if !t.makeRoom(short, t.clock.Load()) {
			return ErrMemory
		}
	}
}

// replayOne is admit and apply. The item that is there may be dead: the record
// knows better.
func (t *Table) replayOne(s *stripe, tag uint32, position uint64, e *Effect) (short int) {
	s.mu.Lock()
	defer s.unlock(t)
	var v view
	cur := &v
	slot, ok := s.find(t.arena, e.Key, tag, cur)
	if !ok {
		cur = nil
	}
	if e.Kind == Remove && cur == nil {
		return 0 // it had died by itself
	}
	if short := t.admit(s, tag, cur, e, adding); short > 0 {
		return short
	}
	t.apply(s, slot, tag, cur, e, position)
	return 0
}

// replayLock makes an effect on locks or mailboxes true again.
func (t *Table) replayLock(position uint64, e *lock.Effect) error {
	if t.locks == nil {
		return ErrRecord
	}
	t.locks.Replay(e, position)
	t.chargeLocks()
	if !t.arena.holds(0) && !t.makeRoom(0, t.clock.Load()) {
		return ErrMemory
	}
	return nil
}

// Restore puts back an item of a snapshot, as Sink.Item was given it. It may be
// called from several goroutines, before anything else happens. The errors are
// those of Replay.
func (t *Table) Restore(position uint64, record []byte) error {
	r := newReader(record)
	now := int64(r.Uvarint())
	e := r.effect(now)
	switch {
	case !r.Bad && e.isNote():
		return t.restoreNote(position, record)
	case r.Bad || len(r.Rest) > 0:
		return ErrRecord
	case e.Lock != nil:
		e.Lock.Body = bytes.Clone(e.Lock.Body)
		t.locksMu.Lock()
		defer t.locksMu.Unlock()
		t.restored = append(t.restored, lock.Change{Position: position, Effect: *e.Lock})
		return nil
	case e.Kind != Put:
		return ErrRecord
	}
	return t.replay(position, &e)
}

// Resume takes over what a snapshot holds beside the items, after they have been
// restored.
func (t *Table) Resume(i Image) error {
	t.last = i.Position
	t.floor.Store(i.Floor)
	t.flushDue.Store(i.FlushDue)
	t.advance(i.Clock)
	slices.SortFunc(t.restored, lock.Change.Compare) // their order was lost
	for j := range t.restored {
		if err := t.replayLock(t.restored[j].Position, &t.restored[j].Effect); err != nil {
			return err
		}
	}
	t.restored = nil
	return t.resumeNotes()
}

// Restart is called when all has been replayed. It lets the time of leases run, by the
// clock of locks: each has its full length again. given is the newest position that may
// ever have been given, perhaps to what was lost. It may be called again later, also
// during a Snapshot.
func (t *Table) Restart(now int64, given uint64) {
	t.locksMu.Lock()
	defer t.locksMu.Unlock()
	t.appendMu.Lock()
	t.given = given
	if saver, ok := t.log.(TimeSaver); ok {
		t.loggedTime = t.advance(saver.SavedTime())
	}
	t.appendMu.Unlock()
	if t.locks != nil {
		t.pledgeAgain()
		t.locks.Restart(now)
		t.locksDue.Store(t.locks.Due())
	}
}
