package engine

import (
	"sync/atomic"
	"time"

	"weensydb/internal/backend/counters"
)

// SyncStats counts the batches of the write-ahead log.
type SyncStats struct {
	written atomic.Uint64 // bytes
	took    counters.Histogram
}

// Record counts a batch.
func (s *SyncStats) Record(bytes int, took time.Duration) {
	s.written.Add(uint64(bytes))
	s.took.Observe(took, 1)
}

// SnapshotStats counts the attempts to write a snapshot.
type SnapshotStats struct {
	taken, failures atomic.Uint64
	took            atomic.Int64 // the last one that succeeded
	failed          atomic.Bool  // the last one
}

// Record counts an attempt.
func (s *SnapshotStats) Record(took time.Duration, err error) {
	s.failed.Store(err != nil)
	if err != nil {
		s.failures.Add(1)
		return
	}
	s.took.Store(int64(took))
	s.taken.Add(1)
}

// LogCounters returns the counters of the write-ahead log, or nil for a cache.
func (l *Local) LogCounters() *counters.Log {
	if l.wal == nil {
		return nil
	}
	log := l.wal.Log
	newest, _ := log.NewestSnapshot()
	c := NewLogCounters(&l.wal.syncs, &l.wal.snapshots.stats)
	c.Position, c.SinceSnapshot, c.SnapshotBytes = log.NextPosition()-1, log.SinceSnapshot(), newest.Size
	c.Full, c.Failed = log.Full(), l.Err() != nil
	c.LastBackup = l.lastBackup.time.Load()
	return c
}

// NewLogCounters returns the counters of a log that its statistics determine.
func NewLogCounters(syncs *SyncStats, snapshots *SnapshotStats) *counters.Log {
	c := &counters.Log{
		Written: syncs.written.Load(), Snapshots: snapshots.taken.Load(), SnapshotFailures: snapshots.failures.Load(),
		SnapshotTook: time.Duration(snapshots.took.Load()), SnapshotFailed: snapshots.failed.Load(),
	}
	c.Syncs.Add(&syncs.took)
	return c
}
