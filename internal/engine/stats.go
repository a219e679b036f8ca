package engine

import (
	"sync/atomic"
	"time"

	"weensydb/internal/counters"
	"weensydb/store"
)

// syncStats counts the batches of the write-ahead log.
type syncStats struct {
	written atomic.Uint64 // bytes
	took    counters.Histogram
}

func (s *syncStats) record(bytes int, took time.Duration) {
	s.written.Add(uint64(bytes))
	s.took.Observe(took, 1)
}

// snapshotStats counts the attempts to write a snapshot.
type snapshotStats struct {
	taken, failures atomic.Uint64
	took            atomic.Int64 // the last one that succeeded
	failed          atomic.Bool  // the last one
}

func (s *snapshotStats) record(took time.Duration, err error) {
	s.failed.Store(err != nil)
	if err != nil {
		s.failures.Add(1)
		return
	}
	s.took.Store(int64(took))
	s.taken.Add(1)
}

// OldestAccess returns store.Table.OldestAccess.
func (e *Engine) OldestAccess() int64 { return e.table.OldestAccess(e.Now()) }

// ScanLengths is like Scan, but passes the length of each value.
func (e *Engine) ScanLengths(bucket int, visit func(key []byte, it *store.Item, length int)) (position uint64) {
	return e.log.Barrier(e.table.ScanLengths(bucket, e.Now(), visit))
}

// LogCounters returns the counters of the write-ahead log, or nil for a cache.
func (l *Local) LogCounters() *counters.Log {
	if l.wal == nil {
		return nil
	}
	log, snapshots := l.wal.log, &l.wal.snapshots.stats
	newest, _ := log.NewestSnapshot()
	c := &counters.Log{
		Position: log.NextPosition() - 1, Written: l.wal.syncs.written.Load(), SinceSnapshot: log.SinceSnapshot(),
		Full: log.Full(), Failed: l.Err() != nil,
		Snapshots: snapshots.taken.Load(), SnapshotFailures: snapshots.failures.Load(), SnapshotBytes: newest.Size,
		SnapshotTook: time.Duration(snapshots.took.Load()), SnapshotFailed: snapshots.failed.Load(),
	}
	c.Syncs.Add(&l.wal.syncs.took)
	return c
}
