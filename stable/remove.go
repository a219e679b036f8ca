package stable

import (
	"time"

	"weensydb/internal/sys/disk"
)

// maxRemovalPause limits the pause after a step of a removal in which the disk has stalled.
const maxRemovalPause = 50 * time.Millisecond

// removeObsolete removes a segment or a snapshot that recovery no longer reads. While records are being
// appended, it leaves half of the disk's time to them.
func (l *Log) removeObsolete(name string) error {
	unlink := func() error { return ignoreMissing(l.fs.Remove(name)) }
	if l.watched == nil {
		return unlink()
	}
	began, position := time.Now(), l.NextPosition()
	return disk.RemoveGradually(l.watched.locate(name), unlink, func() bool {
		l.mu.Lock()
		appended := l.next != position || l.unsynced > 0
		urgent := l.short() || l.closing
		position = l.next
		l.mu.Unlock()
		if appended && !urgent {
			time.Sleep(min(time.Since(began), maxRemovalPause))
		}
		began = time.Now()
		return !urgent
	})
}
