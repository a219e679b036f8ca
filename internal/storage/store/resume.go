package store

// Resume takes over what a snapshot holds beside the items, after they have been
// restored.
func (t *Table) Resume(i Image) error {
	t.last = i.Position
	t.floor.Store(i.Floor)
	t.flushDue.Store(i.FlushDue)
	t.clock.advance(i.Clock)
	t.quotas.renew()
	notes, hasLocks := t.locks.finishRestore()
	for compaction := new(compactionLoop); hasLocks && !t.arena.Holds(0) && compaction.continues(t.arena, 0); {
		if err := t.fitHeld(withinLimit); err != nil {
			return err
		}
	}
	return t.resumePrepared(notes)
}

// Restart is called when all has been replayed. It lets the time of leases run, by the
// clock of locks: each has its full length again. given is the newest position that may
// ever have been given, perhaps to what was lost. It may be called again later, also
// during a Snapshot.
func (t *Table) Restart(now int64, given uint64) {
	t.locks.mu.Lock()
	defer t.locks.mu.Unlock()
	t.appendMu.Lock()
	t.given = given
	if saver, ok := t.log.(TimeSaver); ok {
		saved := t.clock.advance(saver.SavedTime())
		t.clock.noteLogged(saved)
	}
	t.appendMu.Unlock()
	// Each open transaction needs log space for its end, as after prepare. Without it, the end has to reserve some.
	for _, p := range t.locks.oldestFirst() {
		if p.pledge == (Reservation{}) { // It has a pledge if this is not the first Restart.
			p.pledge, _ = t.pledge(p.Name, &Result{})
		}
	}
	if t.locks.enabled() {
		t.locks.restart(now)
	}
}
