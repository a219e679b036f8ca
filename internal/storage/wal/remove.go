package wal

import (
	"time"

	"weensydb/internal/base/sys/disk"
)

// maxRemovalPause limits the pause after a step of a removal in which the disk has stalled.
const maxRemovalPause = 50 * time.Millisecond

// removeObsolete removes a segment or a snapshot that recovery no longer reads. While records are being
// appended, it leaves half of the disk's time to them.
func (l *Log) removeObsolete(name string) error {
	unlink := func() error { return ignoreMissing(l.fs.Remove(name)) }
	if l.watched == nil || !l.removesGradually() {
		return unlink()
	}
	began := time.Now()
	return disk.RemoveGradually(l.watched.locate(name), unlink, func() bool {
		time.Sleep(min(time.Since(began), maxRemovalPause))
		began = time.Now()
		return l.removesGradually()
	})
}

// removesGradually reports whether the log has grown since the newest snapshot began, and nothing needs the space.
func (l *Log) removesGradually() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	growth := l.kept.bytes - l.kept.bytesNow
	outgrewData := growth > max(l.kept.newest.Raw, l.options.SegmentSize)
	return growth > 0 && !outgrewData && !l.short() && !l.closing
}
