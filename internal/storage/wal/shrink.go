package wal

import (
	"errors"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/disk"
)

// After the data has shrunk, the allocator replaces the spare by a smaller file of the same name. Both are
// blank and complete, so a crash may leave either. The current segment stays: it shows where the log ends.

// busyLog is how many full segments between two snapshots show that the writes need such segments.
const busyLog = 4

// startsSmall reports whether segment sizes follow from a new snapshot alone, and not from the records before
// it. logBytes is kept.bytes at its start.
func (l *Log) startsSmall(info SnapshotInfo, logBytes int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return info.Size <= l.kept.newest.Size/2 || logBytes-l.kept.bytesNow < busyLog*l.options.SegmentSize
}

// restartGrowth follows a snapshot that startsSmall.
func (l *Log) restartGrowth() {
	l.mu.Lock()
	l.kept.bytesIgnored = l.kept.bytesNow
	l.checkSpare = true
	l.mu.Unlock()
	chans.Signal(l.wakeAllocator)
}

// oversizedSpare returns the spare to replace and a description of its successor, or nil. It does so at most
// once after each restartGrowth.
func (l *Log) oversizedSpare() (old, small *segment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	check := l.checkSpare
	l.checkSpare = false
	if !check || l.short() || len(l.spares) == 0 {
		return nil, nil
	}
	old = l.spares[len(l.spares)-1]
	size := l.nextSegmentSize()
	if old.number != l.newest || old.size <= size {
		return nil, nil
	}
	return old, &segment{name: old.name, number: old.number, salt: random(), size: size}
}

// withdraw takes the newest spare out of use, unless the log has reached it or a reservation needs it (I6).
func (l *Log) withdraw(s *segment) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := l.spares
	if len(all) == 0 || all[len(all)-1] != s {
		return false
	}
	l.spares = all[:len(all)-1]
	if !l.fits(l.reserved.and(l.pledged)) {
		l.spares = all
		return false
	}
	return true
}

// shrinkSpare replaces an oversized spare, which stays in use until its successor has been written. It
// reports whether there was one.
func (l *Log) shrinkSpare() (tried bool) {
	old, small := l.oversizedSpare()
	if old == nil {
		return false
	}
	if free := l.options.freeSpace; free != nil && free() < small.size {
		return false // an attempt would take the space that the writer needs
	}
	identity, withdrawn := l.Identity(), false
	var err error
	small.file, err = makeFile(l.fs, small.name, func(file File) error {
		if err := small.fill(file, identity, l.stopping); err != nil {
			return err
		}
		withdrawn = l.withdraw(old)
		if !withdrawn {
			return errStopped
		}
		return old.file.Close() // Windows does not replace an open file
	})
	switch {
	case err == nil:
		l.gained(small)
	case !withdrawn && disk.IsFull(err), !withdrawn && errors.Is(err, errStopped): // the old one remains
	case withdrawn && (disk.IsFull(err) || disk.IsBusy(err)): // the log skips this number (I5)
	default:
		l.fail(err)
	}
	return true
}
