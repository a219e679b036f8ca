package store

import (
	"errors"

	"weensydb/lock"
)

// ErrMemory is what Replay returns if the limit on memory is below what the
// records leave: it has to be raised.
var ErrMemory = errors.New("store: the data does not fit in the memory limit")

// ErrSystemMemory is the ErrMemory of data that the limit allows, but for which the
// operating system provides no memory.
var ErrSystemMemory error = systemMemoryError{}

type systemMemoryError struct{}

func (systemMemoryError) Is(target error) bool { return target == ErrMemory }

func (systemMemoryError) Error() string {
	return "store: the operating system refuses memory for the data: free some, or raise the limits of the process (ulimit -d and -v) or of overcommit"
}

// lack returns the error for n pages that could not be taken.
func (a *Arena) lack(n int) error {
	if a.shortage(n) == 0 && !a.supply(n) {
		return ErrSystemMemory
	}
	return ErrMemory
}

// Replay makes a record true again that was appended at position. Records are
// replayed in the order of their positions, before anything else happens. The
// errors are ErrRecord and ErrMemory.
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

// replayRecord passes the changes to items to l, unless that is nil.
func (t *Table) replayRecord(position uint64, record []byte, b bound, l *Replayer) error {
	r := newReader(record)
	now := int64(r.Uvarint())
	n := 0
	for e := new(Effect); r.More(); n++ {
		if r.read(e, now); r.Bad {
			break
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
		if e.isNote() { // what follows it belongs to it
			rec, err := ParseRecord(record)
			if err != nil {
				return err
			}
			if err := t.replayNote(position, &rec, b); err != nil {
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
		if err := t.replay(position, e, b); err != nil {
			return err
		}
	}
	if r.Bad || n == 0 {
		return ErrRecord
	}
	if l != nil {
		l.clock = max(l.clock, now)
		return nil
	}
	t.advance(now)
	return nil
}

func (t *Table) replay(position uint64, e *Effect, b bound) error {
	if t.selection != nil {
		return t.selection.replay(t, position, e)
	}
	return t.replayEffect(position, e, b)
}

func (t *Table) replayEffect(position uint64, e *Effect, b bound) error {
	if e.Lock != nil {
		return t.replayLock(position, e.Lock, b)
	}
	if e.Kind == Silent {
		return nil
	}
	if e.Kind == Annotate {
		t.locksMu.Lock()
		defer t.locksMu.Unlock()
		t.annotateLocked([]Effect{*e})
		return nil
	}
	if e.Kind == FlushAt || e.Kind == FlushIt {
		t.appendMu.Lock()
		defer t.appendMu.Unlock()
		t.applyFlush(e, position)
		return nil
	}
	i, tag := t.place(e.Key)
	var compaction compactionLoop
	for how, awaited := adding, false; ; {
		short, busy := t.replayOne(&t.stripes[i], tag, position, e, how, awaited)
		switch {
		case busy != nil:
			busy.sink.Await()
			awaited = true
		case short == 0:
			return nil
		case how == adding && compaction.continues(t.arena, short) && t.makeRoom(short, t.clock.Load()) && t.arena.supply(short):
		case b == withinLimit:
			return t.arena.lack(short)
		case t.arena.exceed(short):
			how = promised
		default:
			return ErrSystemMemory
		}
	}
}

// A compactionLoop tracks repeated attempts to make room. Moving large items can leave as many pages sparse as it frees,
// so compaction may report success for ever.
type compactionLoop struct {
	least int // shortage so far, in pages
	vain  int // attempts since it was reached
}

// continues reports whether another attempt to free n pages is worthwhile.
func (l *compactionLoop) continues(a *Arena, n int) bool {
	short := a.shortage(n)
	first := l.least == 0
	if first || short < l.least {
		l.least, l.vain = short, 0
	}
	l.vain++
	return l.vain <= roomTries
}

// replayOne is admit and apply. The item that is there may be dead: the record
// knows better. It changes nothing if pages are short, or if a snapshot is busy
// and has not been awaited yet.
func (t *Table) replayOne(s *stripe, tag uint32, position uint64, e *Effect, how claim, awaited bool) (short int, busy *snapshot) {
	s.mu.Lock()
	defer s.unlock(t)
	return t.replayLocked(s, tag, position, e, how, awaited)
}

func (t *Table) replayLocked(s *stripe, tag uint32, position uint64, e *Effect, how claim, awaited bool) (short int, busy *snapshot) {
	cur := &s.scanned
	slot, ok := s.find(t.arena, e.Key, tag, cur)
	if !ok {
		cur = nil
	}
	if e.Kind == Remove && cur == nil {
		return 0, nil // it had died by itself
	}
	if e.Kind == Retime {
		if cur == nil || cur.position < t.floor.Load() {
			t.noteLostTouch()
			return 0, nil
		}
		put := e.expand(cur)
		e = &put
	}
	snap := t.snapshot.Load()
	if !awaited && !snap.ready(s, tag, cur) {
		return 0, snap
	}
	e.insert = cur == nil // for chainFor
	if short := t.admit(s, tag, cur, e, how); short > 0 {
		return short, nil
	}
	snap.save(t, s, tag, cur)
	mirrors := t.eviction() != EvictNone
	removedYoung := 0
	if mirrors && e.Kind == Remove && t.arena.chainOf(cur.loc) == young {
		removedYoung = cur.size()
	}
	loc := t.apply(s, slot, tag, cur, e, position)
	if cur != nil && e.Kind == Put && !cur.isPlaceholder() {
		addVisit(t.arena, loc)
	}
	if mirrors {
		s.mirrorLeader(t, tag, removedYoung)
	}
	return 0, nil
}

// replayLock makes an effect on locks or mailboxes true again.
func (t *Table) replayLock(position uint64, e *lock.Effect, b bound) error {
	if t.locks == nil {
		return ErrRecord
	}
	t.awaitSaved(func(n *snapshot, room func() bool) bool { return n.saveLock(e, room) })
	t.locksMu.Lock()
	t.locks.Replay(e, position)
	t.chargeLocks()
	t.locksMu.Unlock()
	return t.fitHeld(b)
}

// fitHeld makes room for what chargeLocks has counted. The caller holds no lock.
func (t *Table) fitHeld(b bound) error {
	if t.arena.holds(0) || t.makeRoom(0, t.clock.Load()) || b == beyondLimit && t.arena.exceed(0) {
		return nil
	}
	return ErrMemory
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
		return t.restoreLock(position, e.Lock)
	case e.Kind != Put && e.Kind != Annotate:
		return ErrRecord
	}
	return t.replay(position, &e, withinLimit)
}

// Resume takes over what a snapshot holds beside the items, after they have been
// restored.
func (t *Table) Resume(i Image) error {
	t.last = i.Position
	t.floor.Store(i.Floor)
	t.flushDue.Store(i.FlushDue)
	t.advance(i.Clock)
	t.recountQuotas()
	if err := t.resumeLocks(); err != nil {
		return err
	}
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
		replayed := t.locks.Memory()
		t.locks.Restart(now)
		t.chargeLocks()
		if !t.arena.hasReserve(0) {
			t.inherited = max(t.inherited, pagesOf(t.locks.Memory()-replayed))
		}
		t.locksDue.Store(t.locks.Due())
	}
}
