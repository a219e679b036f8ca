package store

// A replicated Table alternates between two roles. As a leader it executes requests, after
// Restart. As a follower it only applies a leader's records: its Log refuses every Reserve, so it
// neither ends leases nor starts flushes, and callers pass 0 as the time, so its clock moves only
// by logged times.

// Apply is Replay for a follower. Snapshot, Sweep and Stats may run meanwhile, and a snapshot
// holds either all of the record or none of it. Apply may wait for that snapshot's Sink.
//
// A follower cannot refuse a record, so Apply exceeds the memory limit if compaction frees too
// little. It returns ErrSystemMemory if the system provides no more. After an error the record may
// be partly applied, and the Table must be discarded.
func (t *Table) Apply(position uint64, record []byte) error {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.replayRecord(position, record, beyondLimit, nil); err != nil {
		return err
	}
	t.appendMu.Lock()
	t.last = position
	t.appendMu.Unlock()
	return nil
}

// Follow sets the clock to the time that a leader has logged, even if that is earlier, and lifts
// the bound that ResetClock put on it. No request may be in progress. Items that have expired
// after that time may be gone already; Boundary tells beforehand whether there are any.
func (t *Table) Follow(clock int64) { t.clock.follow(clock) }

// Boundary calls f at a moment when no record is being appended. It returns the clock and the
// latest expiry time that has taken effect, both read after f. f must not block.
func (t *Table) Boundary(f func()) (clock, expiry int64) {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	f()
	expiry = t.clock.latestExpiry()
	return t.clock.now(), expiry
}

// LastExpiry returns the latest expiry time that has taken effect, as Boundary does. It takes no lock.
func (t *Table) LastExpiry() int64 { return t.clock.latestExpiry() }
