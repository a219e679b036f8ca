package store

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
