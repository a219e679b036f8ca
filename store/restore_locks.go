package store

import (
	"weensydb/internal/core/lockstate"
	"weensydb/lock"
)

type lockRestorer = lockstate.Restorer[lock.Effect]

// restoreLock is Restore for an effect on locks, mailboxes or stored results.
func (t *Table) restoreLock(position uint64, e *lock.Effect) error {
	if t.locks == nil {
		return ErrRecord
	}
	if t.selection != nil && !t.selection.takesLock(position, e) {
		return nil
	}
	t.locksMu.Lock()
	defer t.locksMu.Unlock()
	if t.restorer == nil {
		t.restorer = lockState.Restorer(t.locks)
	}
	if !t.restorer.Add(position, e) {
		return ErrRecord
	}
	if t.chargeLocks(); !t.arena.hasReserve(0) {
		return ErrMemory
	}
	return nil
}

// resumeLocks completes what restoreLock has added, and makes room for it among the items.
func (t *Table) resumeLocks() error {
	if t.restorer == nil {
		return nil
	}
	t.locksMu.Lock()
	t.restorer.Finish()
	t.restorer = nil
	t.chargeLocks()
	t.locksMu.Unlock()
	for compaction := new(compactionLoop); !t.arena.holds(0) && compaction.continues(t.arena, 0); {
		if err := t.fitHeld(withinLimit); err != nil {
			return err
		}
	}
	return nil
}
