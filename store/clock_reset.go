package store

import (
	"sync"

	"weensydb/internal/core/storehook"
)

func init() {
	storehook.AdvanceClock = func(t storehook.Table, now int64) { t.(*Table).clock.advance(now) }
	storehook.SealClock = func(t storehook.Table, now int64) int64 { return t.(*Table).sealClock(now) }
}

// Clock returns now, or the latest time that the Table has seen, if that is later.
func (t *Table) Clock(now int64) int64 { return max(now, t.clock.now()) }

// sealClock implements storehook.SealClock. A writer reads the clock and appends under the same lock, so it
// takes each of those locks in turn.
func (t *Table) sealClock(now int64) int64 {
	now = t.clock.advance(now)
	for i := range t.stripes {
		pass(&t.stripes[i].mu)
	}
	pass(&t.locks.mu)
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
	t.clock.limitTo(wall)
	to := wall()
	t.lockAll()
	defer t.unlockAll()
	from := t.clock.now()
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
	t.clock.reset(to)
	return expiring
}

func (t *Table) lockAll() {
	for i := range t.stripes {
		t.stripes[i].mu.Lock()
	}
	t.locks.mu.Lock()
	t.appendMu.Lock()
}

func (t *Table) unlockAll() {
	t.appendMu.Unlock()
	t.locks.mu.Unlock()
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

// SaveClock saves the time of the latest expiry, if no record has a later one and
// the Log is a TimeSaver. Expiry is not logged, so a restart with an earlier wall
// clock would otherwise revive the items that expired after the last write.
func (t *Table) SaveClock() {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	if saver, ok := t.log.(TimeSaver); ok {
		t.clock.save(saver)
	}
}
