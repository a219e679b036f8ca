package store

import (
	"sync"

	"weensydb/internal/core/storehook"
)

func init() {
	storehook.AdvanceClock = func(t storehook.Table, now int64) { t.(*Table).advance(now) }
	storehook.SealClock = func(t storehook.Table, now int64) int64 { return t.(*Table).sealClock(now) }
}

// The Table's clock is the latest time that any caller has given it. It goes back
// only through ResetClock, which is logged, so replay never reads a real clock.

// advance moves the clock to now, if that is later, and returns it.
func (t *Table) advance(now int64) int64 {
	if last := t.clock.Load(); now <= last {
		return last
	}
	return t.raiseClock(now)
}

func (t *Table) raiseClock(now int64) int64 {
	for {
		last := t.clock.Load()
		// A caller may have read its time before a reset. That time must not
		// come back, since it would expire everything written after the reset.
		if wall := t.wall.Load(); wall != nil {
			now = min(now, (*wall)())
		}
		if now <= last {
			return last
		}
		if t.clock.CompareAndSwap(last, now) {
			return now
		}
	}
}

// notAfterReset limits a time that was read from the Table's clock before the
// caller took its lock: the clock may have been reset in between.
func (t *Table) notAfterReset(now int64) int64 { return min(now, t.clock.Load()) }

// Clock returns now, or the latest time that the Table has seen, if that is later.
func (t *Table) Clock(now int64) int64 { return max(now, t.clock.Load()) }

// sealClock implements storehook.SealClock. A writer reads the clock and appends under the same lock, so it
// takes each of those locks in turn.
func (t *Table) sealClock(now int64) int64 {
	now = t.advance(now)
	for i := range t.stripes {
		pass(&t.stripes[i].mu)
	}
	pass(&t.locksMu)
	pass(&t.appendMu)
	return now
}

func pass(l sync.Locker) {
	l.Lock()
	defer l.Unlock()
}

// A Reset describes the result of ResetClock. Times are Unix milliseconds.
type Reset struct {
	From, To int64
	Expiring int   // items that keep an expiry time later than From
	FlushDue int64 // of the delayed flush that is still pending, or 0
}

// ResetClock sets the Table's clock back to wall, which returns Unix milliseconds.
// Expired items are removed first, and a flush that is due is performed; all other
// deadlines keep their dates. It blocks all requests while it visits every item.
// It reports false if the log has no room.
//
// From then on, the clock does not advance beyond wall.
func (t *Table) ResetClock(wall func() int64) (Reset, bool) {
	room, status := t.log.Reserve(1+2*maxUvarint, 0)
	if status != OK {
		return Reset{}, false
	}
	t.wall.Store(&wall)
	to := wall()
	t.lockAll()
	defer t.unlockAll()
	from := t.clock.Load()
	t.flushWhenDueLocked(from)
	due := t.flushDue.Load()
	if due != 0 && due <= from {
		t.log.Release(room)
		return Reset{}, false
	}
	if saver, ok := t.log.(TimeSaver); ok {
		saver.SaveTime(0)
	}
	t.last = t.log.Append(room, &Record{to, []Effect{{Kind: ClockReset, Item: Item{Expiry: from}}}})
	return Reset{from, to, t.applyResetLocked(from, to, t.last), due}, true
}

// applyResetLocked returns how many items with an expiry time remain.
func (t *Table) applyResetLocked(from, to int64, position uint64) (expiring int) {
	floor := t.floor.Load()
	for i := range t.stripes {
		s := &t.stripes[i]
		s.reveal(position)
		s.between(t.arena, 0, 1<<tagBits, func(slot int, v *view) {
			if v.expired(from) {
				if snap := t.snapshot.Load(); snap.keepsExpired() {
					_, tag := t.place(v.key)
					snap.save(t, s, tag, v) // a reset cannot wait for room
				}
				s.bury(t.arena, slot, v)
			} else if v.Expiry != Never && v.position >= floor {
				expiring++
			}
		})
	}
	if t.tracker != nil {
		t.tracker(nil)
	}
	t.clock.Store(to)
	t.lastExpiry.Store(0)
	t.loggedTime = to
	return expiring
}

func (t *Table) lockAll() {
	for i := range t.stripes {
		t.stripes[i].mu.Lock()
	}
	t.locksMu.Lock()
	t.appendMu.Lock()
}

func (t *Table) unlockAll() {
	t.appendMu.Unlock()
	t.locksMu.Unlock()
	for i := range t.stripes {
		t.stripes[i].unlock(t)
	}
}

// A TimeSaver is a Log that can keep a time outside its records. Like the other
// methods of a Log, these are called under locks and do not block.
type TimeSaver interface {
	// SaveTime replaces the time, in Unix milliseconds. Lowering it is durable
	// before any record that is appended later.
	SaveTime(ms int64)
	// SavedTime returns the time, or 0.
	SavedTime() int64
}

// expires reports whether v has expired, and notes it if so. Its stripe is locked.
func (t *Table) expires(v *view, now int64) bool {
	if !v.expired(now) {
		return false
	}
	t.noteExpiry(v.Expiry)
	return true
}

// noteExpiry records that an item has expired. Its stripe is locked.
func (t *Table) noteExpiry(expiry int64) {
	for {
		last := t.lastExpiry.Load()
		if expiry <= last || t.lastExpiry.CompareAndSwap(last, expiry) {
			return
		}
	}
}

// SaveClock saves the time of the latest expiry, if no record has a later one and
// the Log is a TimeSaver. Expiry is not logged, so a restart with an earlier wall
// clock would otherwise revive the items that expired after the last write.
func (t *Table) SaveClock() {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	expiry := t.lastExpiry.Load()
	if saver, ok := t.log.(TimeSaver); ok && expiry > max(t.loggedTime, saver.SavedTime()) {
		saver.SaveTime(expiry)
	}
}
