package wal

// Identity returns the random number that the log got when it was created or restored.
func (l *Log) Identity() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.control.identity
}
