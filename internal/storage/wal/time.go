package wal

import "weensydb/internal/base/chans"

// maxSavedTime is the latest time that the control file can hold, in Unix ms.
const maxSavedTime = 1<<48 - 1

// SaveTime stores a time, in Unix milliseconds, without using up a position. It
// does not block. The time becomes durable soon, and before any record that is
// appended later; but on a full copy-on-write disk it is only ever lowered.
func (l *Log) SaveTime(ms int64) {
	l.mu.Lock()
	if ms < l.time || !l.outOfSpace() {
		l.time = min(max(ms, 0), maxSavedTime)
	}
	l.mu.Unlock()
	chans.Signal(l.wakeWriter)
}

// SavedTime returns what SaveTime stored last, also before Open, or 0.
func (l *Log) SavedTime() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.time
}
