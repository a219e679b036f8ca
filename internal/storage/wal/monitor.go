package wal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"time"
)

// fileCheckInterval is how often the monitor compares the directory with what the
// Log has written.
const fileCheckInterval = 500 * time.Millisecond

// monitor fails the Log when another program changes its files, restores the lock
// file, and follows the free space of a copy-on-write file system.
func (l *Log) monitor() {
	var files, space <-chan time.Time
	if l.watched != nil {
		files = l.options.Pace.Tick(cmp.Or(l.options.checkInterval, fileCheckInterval))
	}
	if l.options.freeSpace != nil {
		space = l.options.Pace.Tick(spaceCheckInterval)
	}
	for lockLost := false; ; {
		select {
		case <-l.stop:
			return
		case <-l.failed:
			return
		case <-space:
			l.CheckSpace()
		case <-files:
			l.refreshSpace()
			// The lock file is restored one round late, so that it does not
			// reappear in a directory that is being removed.
			l.checkFiles()
			before := lockLost
			if lockLost = l.watched.lockFileLost(); lockLost && before && l.Err() == nil {
				l.restoreLockFile()
			}
		}
	}
}

// watch completes the expectations of a watched directory after recovery, and chooses
// how its segments are written.
func (l *Log) watch() {
	if l.watched == nil {
		return
	}
	l.watched.direct = l.options.Mode == Always || l.options.Member // a member syncs each batch itself
	files := l.watched.expected()
	for number, batch := range l.lastBatches() {
		if f := files[segmentName(number)]; f != nil {
			f.batch = batch
		}
	}
	if f := files[segmentName(l.anchor.segment)]; f != nil {
		f.anchor = l.anchor.header
	}
	if f := files[controlName]; f != nil && l.postponed == nil { // recovery has rewritten it
		f.header.length = 8
		binary.LittleEndian.PutUint64(f.header.bytes[:], l.control.identity)
	}
}

// lastBatches returns the header of the last batch of each segment, by number.
func (l *Log) lastBatches() map[uint64]excerpt {
	l.mu.Lock()
	defer l.mu.Unlock()
	batches := map[uint64]excerpt{l.kept.within: l.lastBatch}
	for _, end := range l.kept.ends {
		batches[end.number] = end.batch
	}
	return batches
}

// checkFiles fails the Log if a file that recovery would need has changed.
func (l *Log) checkFiles() {
	w := l.watched
	if w == nil {
		return
	}
	if err := w.checkDirectory(); err != nil {
		l.failChanged(err)
		return
	}
	l.mu.Lock()
	current, saved, newest := l.kept.within, l.control, l.kept.newest.id()
	l.mu.Unlock()
	batches, cut := l.lastBatches(), saved.cutoff
	l.mu.Lock()
	anchor := l.anchor // not older than batches
	l.mu.Unlock()
	for name, f := range w.expected() {
		number, isSegment := segmentNumber(name)
		snapshot, isSnapshot := parseSnapshotName(name)
		if isSegment && number < cut.oldest || isSnapshot && (snapshot.position < cut.snapshot || snapshot.position == newest.position && snapshot != newest) {
			continue
		}
		how := w.change(name, f, isSnapshot || isSegment && number < current)
		// The previous excerpt is checked first, since the newest batch may have
		// been written after the file was overwritten.
		if batch, ok := batches[number]; how == "" && isSegment && ok && f.batch != batch {
			if f.batch = batch; anchor.segment == number {
				f.anchor = anchor.header
			}
			how = w.change(name, f, false)
		}
		if how != "" && w.expected()[name] == f { // otherwise the Log itself has just removed or replaced it
			l.failChanged(changedError(w.Path(name), how))
			return
		}
	}
	// A concurrent write can only raise the counter, or make a copy invalid.
	c, whole, _ := readControl(l.fs, l.controlFile)
	if whole == 2 && (c.write < saved.write || c.identity != saved.identity) {
		l.failChanged(changedError(w.Path(controlName), "overwritten"))
	}
}

// restoreLockFile is tried again after errors such as a full disk.
func (l *Log) restoreLockFile() {
	switch err := l.watched.held.takeFile(l.watched.dir); {
	case err == nil:
		l.options.Logger.Warn("the lock file was removed or replaced and has been restored", "file", l.fs.Path(lockName))
	case errors.Is(err, ErrInUse):
		l.fail(errors.Join(changedError(l.fs.Path(lockName), "replaced"), err))
	}
}
