package wal

import (
	"time"

	"weensydb/internal/base/sys/disk"
)

// PrepareCommit is for a snapshot that cannot be taken again. It syncs the blocks, which must be
// complete. If it succeeds, Commit waits on a full disk until there is space or stop is closed. A
// failed sync still fails Commit.
func (w *SnapshotWriter) PrepareCommit(stop <-chan struct{}) error {
	w.stopWaiting = stop
	return w.note(w.file.Sync())
}

// retryWhileFull calls step. After PrepareCommit, it repeats step until that finds space, so step
// must not sync a file.
func (w *SnapshotWriter) retryWhileFull(step func() error) error {
	l := w.log
	err := step()
	if w.stopWaiting == nil || !disk.IsFull(err) {
		return err
	}
	l.options.Logger.Warn("the disk is full: the snapshot waits for free space", "err", err)
	l.setSnapshotWaiting(true)
	defer l.setSnapshotWaiting(false)
	for pause := minBackOff; disk.IsFull(err); pause = min(2*pause, maxBackOff) {
		select {
		case <-time.After(pause):
		case <-w.stopWaiting:
			return err
		case <-l.failed:
			return l.Err()
		}
		err = step()
	}
	return err
}

func (l *Log) setSnapshotWaiting(waiting bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept.waiting = waiting
}
