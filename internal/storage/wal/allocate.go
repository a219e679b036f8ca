package wal

import (
	"syscall"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/disk"
)

// After the disk was full, the allocator tries again after a time that grows
// from the first to the second of these.
const (
	minBackOff = 50 * time.Millisecond
	maxBackOff = 2 * time.Second
)

// allocate is the allocator: it keeps one segment ahead.
func (l *Log) allocate() {
	backOff := minBackOff
	for {
		wanted, full := l.wantsSegment()
		switch {
		case wanted && !full:
			l.addSegment()
			continue
		case wanted: // and the disk was full
			select {
			case <-time.After(backOff):
				backOff = min(2*backOff, maxBackOff)
				l.addSegment()
			case <-l.stop:
			case <-l.failed:
			}
		default:
			backOff = minBackOff
			if l.shrinkSpare() {
				break // a spare may be wanted again
			}
			select {
			case <-l.wakeAllocator:
			case <-l.stop:
			case <-l.failed:
			}
		}
		if l.stopping() {
			return
		}
	}
}

func (l *Log) stopping() bool { return chans.IsClosed(l.stop) || chans.IsClosed(l.failed) }

// wantsSegment reports whether there is no spare that has the required size,
// and whether the disk was full when last one was made.
func (l *Log) wantsSegment() (wanted, full bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.spares {
		if s.size >= l.spareSize {
			return false, l.diskFull
		}
	}
	return !l.closing && l.err == nil, l.diskFull
}

// nextSegmentSize is twice the size of the newest snapshot and of the records since Open or
// restartGrowth, within the limits. The caller holds l.mu.
func (l *Log) nextSegmentSize() int64 {
	if l.diskFull && len(l.kept.ends) == 0 {
		// No snapshot can free a segment until the log has left this one. A small segment
		// lets it, and keeps the remaining space for the snapshot.
		return l.spareSize
	}
	return l.segmentFor(max(l.spareSize, 2*(l.kept.newest.Size+l.kept.bytes-l.kept.bytesIgnored)))
}

// segmentFor rounds size up to a segment size: MinSegmentSize times a power of two, or
// SegmentSize.
func (l *Log) segmentFor(size int64) int64 {
	n := l.options.MinSegmentSize
	for n < size {
		n *= 2
	}
	return min(n, l.options.SegmentSize)
}

// requireSpare has the allocator provide a spare with space for so many bytes of batches.
// The caller holds l.mu.
func (l *Log) requireSpare(bytes int64) {
	if size := l.segmentFor(segmentHeaderSize + bytes); size > l.spareSize {
		l.spareSize = size
		chans.Signal(l.wakeAllocator)
	}
}

// addSegment makes a segment. A full disk is no failure: it is tried again. Any
// other refusal is final.
func (l *Log) addSegment() {
	l.mu.Lock()
	number, identity, size := l.newest+1, l.control.identity, l.nextSegmentSize()
	l.mu.Unlock()
	if free := l.options.freeSpace; free != nil && free() < size {
		l.ranFull(syscall.ENOSPC) // an attempt would take the space that the writer needs
		return
	}
	s, err := makeSegment(l.fs, identity, number, size, l.stopping)
	switch {
	case err == nil:
		l.gained(s)
	case disk.IsFull(err):
		l.ranFull(err)
	case l.stopping(): // errStopped, or a failure that nobody needs any more
	default:
		l.fail(err)
	}
}

// gained adds a segment and wakes who waited for one.
func (l *Log) gained(s *segment) {
	l.mu.Lock()
	l.newest = s.number
	if l.segment == nil {
		l.segment, l.offset = s, segmentHeaderSize
	} else {
		l.spares = append(l.spares, s)
	}
	again := l.diskFull
	l.diskFull = false
	wake := l.takeRooms()
	l.mu.Unlock()
	chans.Signal(l.wakeWriter) // to record the segment in the control file
	if again {
		l.options.Logger.Info("disk space is available again; writes resume")
	}
	wakeAll(wake)
}

// ranFull notes that the disk is full, and wakes who waits, to be told.
func (l *Log) ranFull(err error) {
	l.mu.Lock()
	first := !l.diskFull
	l.diskFull = true
	wake := l.takeRooms()
	l.mu.Unlock()
	if first {
		l.options.Logger.Warn("the disk is full: cannot create a log segment; writes that need it are refused", "err", err)
	}
	wakeAll(wake)
}
