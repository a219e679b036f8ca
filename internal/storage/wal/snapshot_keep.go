package wal

import (
	"encoding/binary"
	"errors"
	"fmt"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/disk"
)

// cutoff is where the log begins, as the control file says it.
type cutoff struct {
	snapshot uint64 // position of the newest snapshot known; what is before is not needed
	oldest   uint64 // segment
	last     uint64 // position of the last record before that segment, or of a snapshot that was restored
	checksum uint32 // of the header of the last batch before it
	member   bool   // the log has format version 2
}

// segmentEnd is where a segment ends to which nothing is added any more.
type segmentEnd struct {
	number   uint64
	last     uint64  // position of the last record in it, or before it
	checksum uint32  // of the header of the last batch
	batch    excerpt // header of its last batch; empty if it has none, or was not read
	unread   int64   // the size of a segment that Open has skipped, or 0
}

// keeping is what the log knows of the snapshots, and of which segments are needed.
// Log.mu guards it.
type keeping struct {
	newest   SnapshotInfo
	is       bool               // there is a newest one
	writing  bool               // one is being written
	waiting  bool               // it waits for free space
	unfit    bool               // the last one has failed for lack of space
	readers  map[snapshotID]int // of snapshots: those files stay
	bytes    int64              // appended to the log, since what the newest snapshot at Open holds
	bytesNow int64              // of those, what was there when the newest snapshot began

	bytesIgnored int64 // of bytes, what does not count for the size of segments; see restartGrowth

	cutoff cutoff
	saved  chan struct{} // closed when the control file says that
	ends   []segmentEnd  // of segments before the one with the last batch
	within uint64        // the segment of the last batch written
}

// pass notes that b was written, and that the segments before its own have ended.
func (l *Log) pass(b *batch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for k := &l.kept; k.within < b.segment.number; k.within++ {
		k.ends = append(k.ends, segmentEnd{number: k.within, last: l.written, checksum: l.chain, batch: l.lastBatch})
		l.lastBatch = excerpt{}
	}
	l.lastBatch = excerpt{b.offset, batchHeaderSize, [batchHeaderSize]byte(b.data)}
	l.anchor.advance(b.segment.number, l.lastBatch)
	l.recent.add(b.segment.number, b.offset, b.data)
}

// cut moves the cutoff to a snapshot: it drops the segments in which there is no
// later record, except those of Options.Retain. The one with the last batch stays.
// The caller holds l.mu, or is Open.
func (l *Log) cut(position uint64) {
	k := &l.kept
	k.cutoff.snapshot = position
	k.cutoff.member = k.cutoff.member || k.newest.Member
	n := 0
	for limit := len(k.ends) - l.retained(); n < limit && k.ends[n].last <= position; n++ {
		e := k.ends[n]
		k.cutoff.oldest, k.cutoff.last, k.cutoff.checksum = e.number+1, e.last, e.checksum
	}
	k.ends = append(k.ends[:0], k.ends[n:]...)
}

func (o *Options) retains() bool { return o.Retain > 0 || o.Needed != nil }

func (o *Options) skipsRetained() bool { return o.SkipRetained && o.retains() }

// firstInStreams returns the oldest segment whose records are in streams.
func (l *Log) firstInStreams() uint64 {
	k := &l.kept
	if !l.options.skipsRetained() {
		return k.cutoff.oldest
	}
	for _, end := range k.ends {
		if end.last > k.cutoff.snapshot {
			return end.number
		}
	}
	return k.within
}

// retained returns how many of the ended segments Options.Retain and Options.Needed need.
func (l *Log) retained() (n int) {
	if l.short() || l.kept.unfit {
		return 0
	}
	ends, wanted := l.kept.ends, max(l.options.Retain, l.neededBytes())
	for bytes := l.lastBatch.batchEnd(); n < len(ends) && bytes < wanted; n++ {
		bytes += ends[len(ends)-1-n].size()
	}
	return n
}

// neededBytes returns how much of the end of the log Options.Needed asks for.
func (l *Log) neededBytes() int64 {
	if l.options.Needed == nil {
		return 0
	}
	need := l.options.Needed()
	bytes := l.lastBatch.batchEnd() + need.Margin
	for i := range l.kept.ends {
		if end := &l.kept.ends[i]; end.last > need.After {
			bytes += end.size()
		}
	}
	return min(bytes, need.Limit)
}

func (e *segmentEnd) size() int64 { return max(e.batch.batchEnd(), e.unread) }

// batchEnd returns the offset behind the batch whose header s is, or 0 if s is empty.
func (s *excerpt) batchEnd() int64 {
	return s.offset + int64(s.length) + int64(binary.LittleEndian.Uint32(s.bytes[20:]))
}

// payloadSum returns the checksum of the payload of the batch whose header s is.
func (s *excerpt) payloadSum() uint32 { return binary.LittleEndian.Uint32(s.bytes[32:]) }

// short reports whether the disk is short of space. The caller holds l.mu.
func (l *Log) short() bool { return l.diskFull || l.lowSpace || l.nearlyFull }

// releaseRetained removes the segments that only Options.Retain has kept, if the disk is
// short of space, or was for the last snapshot. The caller has begun a snapshot, which may need that space.
func (l *Log) releaseRetained() error {
	defer l.setUnfit(false)
	l.mu.Lock()
	k := l.kept
	needed := l.short() || k.unfit
	release := needed && l.options.retains() && k.is && len(k.ends) > 0 && k.ends[0].last <= k.newest.Position
	l.mu.Unlock()
	if !release {
		return nil
	}
	return l.published(k.newest, k.bytesNow)
}

func (l *Log) setUnfit(unfit bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept.unfit = unfit
}

// uncut reports whether the control file has to be told of a cutoff.
func (l *Log) uncut() bool { return l.kept.cutoff != l.control.cutoff }

// published makes a snapshot, which is durable, the one that the log goes on from.
// First the control file says so: a crash that comes then leaves files that Open
// removes.
func (l *Log) published(info SnapshotInfo, bytes int64) error {
	saved := make(chan struct{})
	l.mu.Lock()
	k := &l.kept
	k.newest, k.is, k.bytesNow = info, true, bytes
	l.cut(info.Position)
	if l.uncut() {
		k.saved = saved
	} else { // a snapshot at the position of the last one, in whose place it is
		close(saved)
	}
	l.streams.forget(l.firstInStreams())
	l.mu.Unlock()
	if l.options.manual && l.kept.saved != nil {
		if err := l.updateControl(); err != nil {
			l.fail(err)
		}
	} else {
		chans.Signal(l.wakeWriter)
	}
	if err := l.awaitWriter(saved); err != nil {
		return err
	}
	l.removeOld()
	return l.Err()
}

// removeOld removes the files before the cutoff. What the disk refuses to remove
// stays for the next time: nothing rests on it. But a directory that cannot be
// synced is the log's failure.
func (l *Log) removeOld() {
	l.mu.Lock()
	c := l.kept.cutoff
	l.mu.Unlock()
	names, err := l.fs.List()
	if err != nil {
		l.options.Logger.Warn("cannot list obsolete log files; they are kept", "err", err)
		return
	}
	removed := false
	for _, name := range names {
		if !l.isOld(name, c) {
			continue
		}
		if err := l.removeObsolete(name); err != nil {
			l.options.Logger.Warn("cannot remove an obsolete log file; it is kept", "file", l.fs.Path(name), "err", err)
			continue
		}
		removed = true
	}
	if !removed {
		return
	}
	if err := l.fs.SyncDir(); err != nil && !disk.IsFull(err) {
		l.fail(err)
	}
}

func (l *Log) isOld(name string, c cutoff) bool {
	if n, ok := segmentNumber(name); ok {
		return n < c.oldest
	}
	id, ok := parseSnapshotName(name)
	l.mu.Lock()
	defer l.mu.Unlock()
	return ok && id.compare(l.kept.newest.id()) < 0 && l.kept.readers[id] == 0
}

// SinceSnapshot returns how many bytes of records the log has beyond the newest
// snapshot, or slightly more.
func (l *Log) SinceSnapshot() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.kept.bytes - l.kept.bytesNow
}

// Cramped reports whether the disk is full, and a snapshot would let a segment go.
func (l *Log) Cramped() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.short() && len(l.kept.ends) > 0
}

// NewestSnapshot returns what is known of the newest snapshot. ok is false if
// there is none.
func (l *Log) NewestSnapshot() (info SnapshotInfo, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.kept.newest, l.kept.is
}

// OpenSnapshot opens the newest snapshot to be read, beside whatever goes on: it
// stays until it is closed. The error is ErrNoSnapshot if there is none.
func (l *Log) OpenSnapshot() (*Snapshot, error) {
	l.mu.Lock()
	id, is := l.kept.newest.id(), l.kept.is
	if is {
		if l.kept.readers == nil {
			l.kept.readers = map[snapshotID]int{}
		}
		l.kept.readers[id]++
	}
	l.mu.Unlock()
	if !is {
		return nil, ErrNoSnapshot
	}
	s, err := openSnapshot(l.fs, id)
	if err != nil {
		l.unpin(id)
		return nil, err
	}
	s.close = func() error {
		defer l.unpin(id)
		return s.file.Close()
	}
	return s, nil
}

// unpin ends the use of a snapshot. The file goes with the next that are old.
func (l *Log) unpin(id snapshotID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.kept.readers[id]--; l.kept.readers[id] == 0 {
		delete(l.kept.readers, id)
	}
}

// newestSnapshot opens the newest of the snapshots, or returns nil if there is
// none. An older one is never taken in its place: the log may not have what comes
// between.
func (c *control) newestSnapshot(fs FS) (*Snapshot, error) {
	ids, err := listSnapshots(fs)
	if err != nil {
		return nil, err
	}
	var newest snapshotID
	if len(ids) > 0 {
		newest = ids[len(ids)-1]
	}
	if newest.position < c.cutoff.snapshot {
		return nil, &DamageError{fs.Path(snapshotName(c.cutoff.snapshot)), 0, "the file is missing"}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	s, err := openSnapshot(fs, newest)
	if err != nil {
		return nil, err
	}
	switch {
	case s.Identity != c.identity:
		err = &DamageError{s.path, 16, "the snapshot belongs to another log"}
	case s.Position > c.positions:
		err = &DamageError{fs.Path(controlName), 48, fmt.Sprintf("positions up to %d are claimed, but there is a snapshot at %d: the file is stale", c.positions, s.Position)}
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}
