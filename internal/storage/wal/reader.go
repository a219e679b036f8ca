package wal

import (
	"hash/crc32"
	"math"
	"sync"

	"weensydb/internal/base/binread"
	"weensydb/internal/base/lockcheck"
)

// readAhead is how many bytes a Reader reads at a time, unless a record is larger.
const readAhead = 128 << 10

var readBuffers = sync.Pool{New: func() any { return new([readAhead]byte) }}

// A Reader reads the synced records of a Log in the order of their positions, while the Log is in
// use. Between calls it holds no file and no buffer, and it does not keep segments from being
// removed. It is not safe for concurrent use. A copy continues on its own; one that is made during a
// visit begins with that record.
type Reader struct {
	log  *Log
	from uint64 // earlier positions are skipped

	// The place of the next record. Unless left is 0, it is in a batch that has been verified.
	segment  uint64
	offset   int64
	left     uint32 // records
	position uint64
	previous uint64 // the position of the record before it
}

// NewReader returns a Reader for the records from a position on.
func (l *Log) NewReader(from uint64) *Reader { return &Reader{log: l, from: from} }

// SegmentStarts returns the position at which each segment begins, in order. There is at least one. A
// Reader finds these without a scan.
func (l *Log) SegmentStarts() []uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	starts := []uint64{l.kept.cutoff.last + 1}
	for _, end := range l.kept.ends {
		starts = append(starts, end.last+1)
	}
	return starts
}

// Read passes records to visit until there are no more or visit returns false. The next call begins
// with the record that was refused. The payload is valid until visit returns.
//
// Records that a snapshot has removed are skipped. To detect that, and gaps in the numbering, visit
// also receives the position of the preceding record, or 0 if there never was one. A corrupt batch
// is a *DamageError. Read blocks, and must not be called with locks held.
func (r *Reader) Read(visit func(record Record, previous uint64) bool) error {
	lockcheck.NoneHeld("read")
	for {
		span, err := r.log.spanFrom(r.from)
		if err != nil || span.end == 0 {
			return err
		}
		more, err := r.readSegment(span, visit)
		if isMissing(err) {
			if now, _ := r.log.spanFrom(r.from); now.segment != span.segment {
				continue // a snapshot has removed it meanwhile
			}
		}
		if err != nil || !more || span.current {
			return err
		}
	}
}

// A span is the synced part of a segment.
type span struct {
	identity uint64
	segment  uint64
	previous uint64 // the position of the last record before it
	end      int64  // no batch reaches beyond this offset; 0 if there is no batch
	last     uint64 // no record has a later position
	current  bool   // no later segment has a batch
}

// spanFrom returns the oldest segment that may have records from a position on.
func (l *Log) spanFrom(position uint64) (span, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := span{identity: l.control.identity, previous: l.kept.cutoff.last}
	for _, end := range l.kept.ends {
		if end.last >= position && end.last > s.previous {
			s.segment, s.end, s.last = end.number, max(end.batch.batchEnd(), end.unread), end.last
			return s, l.err
		}
		s.previous = end.last
	}
	s.segment, s.end, s.last, s.current = l.kept.within, l.lastBatch.batchEnd(), math.MaxUint64, true
	return s, l.err
}

// readSegment reads to the end of s, and reports false if visit has refused a record.
func (r *Reader) readSegment(s span, visit func(Record, uint64) bool) (more bool, err error) {
	segment, err := openSegment(r.log.fs, s.identity, s.segment)
	if err != nil {
		return false, err
	}
	defer segment.file.Close() // nothing was written
	if follows := s.current && r.segment == s.segment && s.end-r.offset < recentSize; follows {
		r.log.keepRecent()
	}
	segment.file = recentFile{segment.file, r.log, s.segment}
	if r.segment != s.segment {
		r.segment, r.offset, r.left, r.previous = s.segment, segmentHeaderSize, 0, s.previous
	}
	segment.size = min(segment.size, s.end) // a direct write would have to drop the rest from the page cache
	buffer := readBuffers.Get().(*[readAhead]byte)
	defer readBuffers.Put(buffer)
	w := &window{segment: segment, size: readAhead, buffer: buffer[:0]}
	for r.left > 0 || r.offset < s.end && r.previous < s.last {
		if r.left == 0 {
			if err := r.enterBatch(w); err != nil {
				return false, err
			}
			continue
		}
		record, size, err := r.record(w)
		if err != nil {
			return false, err
		}
		if record.Position >= r.from {
			if !visit(record, r.previous) {
				return false, nil
			}
			r.from = record.Position + 1
		}
		r.previous, r.position, r.offset = r.position, r.position+1, r.offset+size
		if r.left--; r.left == 0 {
			r.offset = align(r.offset)
		}
	}
	return true, nil
}

// enterBatch skips the batch at r.offset if it is before r.from, and otherwise verifies it.
func (r *Reader) enterBatch(w *window) error {
	b, err := r.bytes(w, r.offset, batchHeaderSize)
	if err != nil {
		return err
	}
	h, _, ok := parseBatchHeader(b, w.segment.salt)
	if !ok || h.first <= r.previous {
		return r.damage(w)
	}
	payload := r.offset + batchHeaderSize
	end := payload + int64(h.length)
	if last := h.first + uint64(h.records) - 1; last < r.from {
		r.previous, r.offset = last, align(end)
		return nil
	}
	var sum uint32
	for at := payload; at < end; at += readAhead {
		if b, err = r.bytes(w, at, min(readAhead, end-at)); err != nil {
			return err
		}
		sum = crc32.Update(sum, castagnoli, b)
	}
	if sum != h.payloadSum {
		return r.damage(w)
	}
	r.offset, r.left, r.position = payload, h.records, h.first
	return nil
}

// record returns the record at r.offset and its size on disk.
func (r *Reader) record(w *window) (record Record, size int64, err error) {
	b, err := r.bytes(w, r.offset, min(maxRecordOverhead, w.segment.size-r.offset))
	if err == nil {
		size = recordSize(b)
		b, err = r.bytes(w, r.offset, size)
	}
	if err != nil {
		return record, 0, err
	}
	record, _, ok := parseRecord(b)
	if !ok {
		return record, 0, r.damage(w)
	}
	record.Position = r.position
	return record, size, nil
}

// recordSize returns the size of the record whose header begins b, or 0 if that is malformed.
func recordSize(b []byte) int64 {
	fields := binread.Reader{Rest: b}
	_, _, _ = fields.Uvarint(), fields.Uvarint(), fields.Byte() // stream, index and kind
	length := fields.Uvarint()
	if fields.Bad || length > MaxSegmentSize {
		return 0
	}
	return int64(len(b)-len(fields.Rest)) + int64(length)
}

func (r *Reader) bytes(w *window, offset, n int64) ([]byte, error) {
	b, ok, err := w.bytes(offset, n)
	if err == nil && !ok {
		err = r.damage(w)
	}
	return b, err
}

func (r *Reader) damage(w *window) error {
	return &DamageError{r.log.fs.Path(w.segment.name), r.offset, "a synced batch is corrupt"}
}
