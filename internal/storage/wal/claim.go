package wal

// claimLow reports whether less than half a block of numbers is left.
func (l *Log) claimLow() bool {
	half := l.options.claimBlock / 2
	return l.control.positions-(l.next-1) < half || l.control.ids-(l.nextID-1) < half
}

// controlStale reports whether the control file has to be written.
func (l *Log) controlStale() bool {
	changed := l.control.newest != l.newest || l.control.time != l.time || l.control.version != l.version
	return changed || l.claimLow() || l.uncut()
}

// updateControl writes the control file if it is stale.
func (l *Log) updateControl() error {
	l.mu.Lock()
	stale, claim := l.controlStale(), l.claimLow() || l.uncut()
	l.mu.Unlock()
	if !stale {
		return nil
	}
	return l.retryWhileFull(func() error { return l.saveControl(claim) })
}

// saveControl writes the control file, and with claim also claims the next block.
// The numbers are given when it has been synced (I3), and not before.
func (l *Log) saveControl(claim bool) error {
	l.mu.Lock()
	c := l.control
	if claim {
		c = l.claimed()
	}
	c.newest, c.time, c.legacy = l.newest, l.time, false
	c.version = l.version
	l.mu.Unlock()
	if err := c.save(l.controlFile); err != nil {
		return err
	}
	l.warnOfExhaustion(&c)
	l.mu.Lock()
	l.control = c
	if l.kept.saved != nil && !l.uncut() {
		close(l.kept.saved)
		l.kept.saved = nil
	}
	wake := l.takeRooms()
	l.mu.Unlock()
	wakeAll(wake)
	return nil
}

// claimed returns the control block that claims a block above what was given.
func (l *Log) claimed() control {
	c := l.control
	c.clean, c.nextPosition, c.nextID, c.end = false, 0, 0, place{}
	c.cutoff = l.kept.cutoff
	c.positions = max(c.positions, l.next-1+l.options.claimBlock)
	c.ids = max(c.ids, l.nextID-1+l.options.claimBlock)
	return c
}

// endCleanly notes where the log ends and that all of it was synced.
func (l *Log) endCleanly() error {
	c := l.control
	c.clean, c.newest = true, l.newest
	c.nextPosition, c.nextID = l.next, l.nextID
	if l.segment != nil {
		c.end = place{l.segment.number, l.offset, l.chain}
	}
	return c.save(l.controlFile)
}
