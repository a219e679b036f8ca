package store

// Apply is Replay for a replica that follows a leader: Snapshot, Sweep and Stats may run
// meanwhile. Calls of Apply must not overlap.
func (t *Table) Apply(position uint64, record []byte) error { return t.Replay(position, record) }

// Follow sets the clock to the time that a leader has logged, even if that is earlier, and lifts
// the bound that ResetClock put on it. No request may be in progress.
func (t *Table) Follow(clock int64) {
	t.wall.Store(nil)
	t.clock.Store(clock)
}

// Boundary calls f at a moment when no record is being appended. It returns the clock and the
// latest expiry time that has taken effect, both read after f. f must not block.
func (t *Table) Boundary(f func()) (clock, expiry int64) {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	f()
	expiry = t.lastExpiry.Load()
	return t.clock.Load(), expiry
}
