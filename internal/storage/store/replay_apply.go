package store

import (
	"weensydb/internal/storage/arena"
	"weensydb/internal/storage/lock"
)

func (t *Table) replayAnnotation(position uint64, e *Effect) {
	t.locks.mu.Lock()
	defer t.locks.mu.Unlock()
	t.locks.annotate([]Effect{*e}, position)
}

func (t *Table) replayFlush(position uint64, e *Effect) {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	t.applyFlush(e, position)
}

func (t *Table) replayClockReset(position uint64, from, to int64) {
	t.lockAll()
	t.resetAndUnlock(from, to, position)
}

// replayItem applies a Put, Remove or Retime, and makes room for it if necessary.
func (t *Table) replayItem(position uint64, e *Effect, b bound) error {
	i, tag := t.place(e.Key)
	var compaction compactionLoop
	for how, awaited := arena.Adding, false; ; {
		short, busy := t.replayOne(&t.stripes[i], tag, position, e, how, awaited)
		switch {
		case busy != nil:
			busy.sink.Await()
			awaited = true
		case short == 0:
			return nil
		case how == arena.Adding && compaction.continues(t.arena, short) && t.makeRoom(short, t.clock.now()) && t.arena.Supply(short):
		case b == withinLimit:
			return t.arena.lack(short)
		case t.arena.Exceed(short):
			how = arena.Promised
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
	short := a.Shortage(n)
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
func (t *Table) replayOne(s *stripe, tag uint32, position uint64, e *Effect, how arena.Claim, awaited bool) (short int, busy *snapshot) {
	s.mu.Lock()
	defer s.unlock(t)
	return t.replayLocked(s, tag, position, e, how, awaited)
}

func (t *Table) replayLocked(s *stripe, tag uint32, position uint64, e *Effect, how arena.Claim, awaited bool) (short int, busy *snapshot) {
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
	mirrors := t.evictor.logs()
	removedYoung := 0
	if mirrors && e.Kind == Remove && t.arena.chainOf(cur.loc) == young {
		removedYoung = cur.size()
	}
	if e.Kind == Put && (cur == nil || cur.position < t.floor.Load()) {
		t.order.add(e.Key)
	}
	loc := t.apply(s, slot, tag, cur, e, position)
	if cur != nil && e.Kind == Put && !cur.isPlaceholder() {
		addVisit(t.arena, loc)
	}
	if mirrors {
		s.inferEvictions(t, tag, removedYoung)
	}
	return 0, nil
}

// replayLock makes an effect on locks or mailboxes true again.
func (t *Table) replayLock(position uint64, e *lock.Effect, b bound) error {
	if !t.locks.enabled() {
		return ErrRecord
	}
	t.awaitSaved(func(n *snapshot, room func() bool) bool { return n.saveLock(e, room) })
	t.locks.replay(position, e)
	return t.fitHeld(b)
}

// fitHeld makes room for what lockManager.charge has counted. The caller holds no lock.
func (t *Table) fitHeld(b bound) error {
	if t.arena.Holds(0) || t.makeRoom(0, t.clock.now()) || b == beyondLimit && t.arena.Exceed(0) {
		return nil
	}
	return ErrMemory
}
