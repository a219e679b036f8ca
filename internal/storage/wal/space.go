package wal

import (
	"errors"
	"fmt"
	"math"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/disk"
)

// On a copy-on-write file system a zero-filled segment may reserve nothing, so an
// appended record can find no space. Three measures apply, in this order:
//
//  1. Segments and the control file are overwritten in place where the file system
//     offers it (btrfs), and as long as no snapshot or reflink copy shares them.
//  2. New records are refused while free space is below a margin.
//  3. A write that still finds no space stalls the Log until a retry succeeds.
//     Repeating a write is safe, because the bytes are still in memory. A failed
//     sync remains final.

const (
	spaceCheckInterval = 50 * time.Millisecond

	// spaceSlack is added to the margin, in bytes: a full file system can report
	// some free space that it cannot allocate.
	spaceSlack = 2 << 20

	// memberSlack is how many bytes earlier a member's log reports Full than it refuses
	// records. A leader that refuses writes still has to log a few small entries.
	memberSlack = 4 << 20
)

// freeSpace returns a function that reads the free bytes of d, or nil if its file
// system overwrites in place.
func (d dir) freeSpace() func() int64 {
	if _, _, copyOnWrite := disk.Space(d.path); !copyOnWrite {
		return nil
	}
	return func() int64 {
		if free, _, known := disk.Space(d.path); known {
			return free
		}
		return math.MaxInt64
	}
}

// errNeedsSpace marks a step of Open that needs free space on any file system.
var errNeedsSpace = errors.New("no space")

// fillHoles reserves the space of the files that will be overwritten. A sparse copy
// of the directory has holes in place of their zeros. It fails only on a full disk
// to which the measures above do not apply.
func (l *Log) fillHoles(segments []*segment) error {
	if l.watched == nil {
		return nil
	}
	names := []string{controlName}
	for _, s := range segments {
		names = append(names, s.name)
	}
	for _, name := range names {
		if err := disk.FillHoles(l.watched.locate(name)); disk.IsFull(err) && l.options.freeSpace == nil {
			return fmt.Errorf("%w to allocate the holes of a sparse file: %s: %w", errNeedsSpace, l.fs.Path(name), err)
		}
	}
	return nil
}

// CheckSpace sets whether records are refused for lack of the margin. During a rest, the monitor calls it only once a
// minute, so the owner should call it before Reserve. It may block, and must not be called with locks held.
func (l *Log) CheckSpace() {
	o := &l.options
	if o.freeSpace == nil {
		return
	}
	free, margin := o.freeSpace(), min(o.MaxUnsynced, o.SegmentSize)+spaceSlack
	low := free < margin
	l.mu.Lock()
	changed := low != l.lowSpace
	l.lowSpace = low
	l.nearlyFull = o.Member && free < margin+memberSlack
	l.hurry = l.hurry || changed && low // write what is in memory while it still fits
	l.mu.Unlock()
	switch {
	case changed && low:
		chans.Signal(l.wakeWriter)
		o.Logger.Warn("the disk is full: writes are refused until there is free space", "free", free, "required", margin)
	case changed:
		o.Logger.Info("disk space is available again; writes resume")
	}
}

// refreshSpace updates the file system's figure while the Log is short of space.
func (l *Log) refreshSpace() {
	l.mu.Lock()
	short := l.short()
	l.mu.Unlock()
	if short {
		disk.RefreshSpace(l.watched.path)
	}
}

// A noSpaceError is a write, never a sync, that failed for lack of space.
type noSpaceError struct{ error }

func (e noSpaceError) Unwrap() error { return e.error }

// overwrite writes to a part of a file that exists.
func overwrite(file File, b []byte, at int64) error {
	_, err := file.WriteAt(b, at)
	if err != nil && disk.IsFull(err) {
		return noSpaceError{err}
	}
	return err
}

// canRetry reports whether err is expected on this file system and can pass.
func (l *Log) canRetry(err error) bool {
	return err != nil && (errors.Is(err, errNeedsSpace) || l.options.freeSpace != nil && errors.As(err, new(noSpaceError)))
}

// A stall is a period in which the writer waits for space.
type stall struct {
	begun chan struct{} // closed when err is set
	err   error
}

func newStall() *stall { return &stall{begun: make(chan struct{})} }

// awaitWriter waits until the writer closes done. It fails if the writer stalls or the Log fails first.
func (l *Log) awaitWriter(done <-chan struct{}) error {
	l.mu.Lock()
	stall := l.stall
	l.mu.Unlock()
	select {
	case <-done:
		return nil
	case <-stall.begun:
		return stall.err
	case <-l.failed:
		return l.Err()
	}
}

// beginStall refuses new records and releases the callers that wait for the writer.
func (l *Log) beginStall(err error) {
	l.mu.Lock()
	first := l.stall.err == nil
	if first {
		l.stall.err = err
		close(l.stall.begun)
	}
	wake := l.takeRooms()
	l.mu.Unlock()
	if first {
		l.options.Logger.Warn("the disk is full: pending writes wait for free space, and new ones are refused", "err", err)
	}
	wakeAll(wake)
}

// retryWhileFull calls write until it finds space or the Log stops. Only the
// writer calls it.
func (l *Log) retryWhileFull(write func() error) error {
	err := write()
	for pause := minBackOff; l.canRetry(err) && !l.stopping(); pause = min(2*pause, maxBackOff) {
		l.beginStall(err)
		select {
		case <-time.After(pause):
		case <-l.stop:
		case <-l.failed:
			return err
		}
		err = write()
	}
	if err == nil && l.stall.err != nil { // no lock: only the writer changes it
		l.mu.Lock()
		l.stall = newStall()
		l.mu.Unlock()
		l.options.Logger.Info("disk space is available again; writes resume")
	}
	return err
}

// finishOpen makes the writes that Open has postponed, and reports whether the
// writer can begin. A Log that is closed first has lost nothing.
func (l *Log) finishOpen() bool {
	if l.postponed == nil {
		return true
	}
	err := l.retryWhileFull(l.postponed)
	switch {
	case err == nil:
		l.postponed = nil
	case !l.canRetry(err):
		l.fail(err)
	}
	return err == nil
}

// Full reports whether the log is short of disk space. Writes are then refused, at the
// latest when the current segment is used up.
func (l *Log) Full() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.diskFull || l.nearlyFull || l.outOfSpace() || l.kept.waiting
}

// outOfSpace reports whether measure 2 or 3 is in force. The caller holds l.mu.
func (l *Log) outOfSpace() bool { return l.lowSpace || l.stall.err != nil }
