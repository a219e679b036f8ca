package wal

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"io"

	"weensydb/internal/base/sys/disk"
)

// behind looks at what is behind the batches of segment i, from an offset on. It
// is blank; or it is the torn tail, which is noted; or it is damage.
func (s *scan) behind(i int, at int64) error {
	last, err := s.window.lastByte(at)
	if err != nil || last == at {
		return err
	}
	if s.found.Cut.Bytes > 0 {
		return s.damage(i, at, "the segment has data, but the earlier segment %s ends in an incomplete batch", s.found.Cut.File)
	}
	if err := s.judgeTail(i, at, last); err != nil {
		return err
	}
	s.found.Cut, s.tail = Cut{s.fs.Path(s.segments[i].name), at, last - at}, s.segments[i]
	return nil
}

// judgeTail refuses what cannot be the one batch that was in flight. The bytes
// from at to last are not a batch that follows the one before.
func (s *scan) judgeTail(i int, at, last int64) error {
	b, ok, err := s.window.bytes(at, batchHeaderSize)
	if err != nil {
		return err
	}
	if !ok {
		return s.damage(i, at, "unexpected data at the end of the segment")
	}
	h, _, ok := parseBatchHeader(b, s.segments[i].salt)
	switch {
	case !ok:
		return s.findBatch(i, at+batchAlign)
	case !s.chained(&h):
		return s.damage(i, at, "the batch does not follow the one before it")
	case !s.numbered(&h):
		return s.damage(i, at, "the batch begins with position %d, and the last one was %d", h.first, s.last)
	case int64(h.length) > s.segments[i].size-at-batchHeaderSize:
		return s.damage(i, at, "the batch is longer than its segment")
	case last > at+batchHeaderSize+int64(h.length):
		return s.damage(i, at, "the batch is incomplete, but later data follows it")
	}
	return nil
}

// findBatch looks for the header of a later batch, from an offset on: it would
// prove that the one before was whole. The header is enough, its payload may be
// torn. An earlier batch proves nothing: somebody may have stored a copy of it as
// a value, which is now part of the torn tail.
func (s *scan) findBatch(i int, from int64) error {
	for at := from; ; at += batchAlign {
		b, ok, err := s.window.bytes(at, batchHeaderSize)
		if err != nil || !ok {
			return err
		}
		if h, _, ok := parseBatchHeader(b, s.segments[i].salt); ok && h.first > s.last {
			return s.damage(i, from-batchAlign, "the batch is incomplete, but a later batch follows at byte %d", at)
		}
	}
}

func (s *scan) tailBytes() io.Reader {
	return io.NewSectionReader(s.tail.file, s.found.Cut.Offset, s.found.Cut.Bytes)
}

// nameTail chooses the name of the tail's copy. The checksum in it keeps the rest of a tail
// that was partly cut, or a later one at the same place, from replacing the copy.
func (s *scan) nameTail() error {
	if s.tail == nil {
		return nil
	}
	sum := crc32.New(castagnoli)
	_, err := io.Copy(sum, s.tailBytes())
	s.tailCopy = fmt.Sprintf("%016d-%d-%08x.discarded", s.tail.number, s.found.Cut.Offset, sum.Sum32())
	return err
}

// keepTail copies the tail before it is cut: it may be an acknowledged batch that was damaged.
func (s *scan) keepTail() error {
	if s.tail == nil || s.tailKept {
		return nil
	}
	file, err := s.fs.Create(s.tailCopy)
	if err == nil {
		_, err = io.Copy(io.NewOffsetWriter(file, 0), s.tailBytes())
		if err = cmp.Or(err, file.Sync(), file.Close(), s.fs.SyncDir()); err != nil {
			s.fs.Remove(s.tailCopy) // the next attempt replaces what stays
		}
	}
	if s.tailKept = err == nil; disk.IsFull(err) {
		return fmt.Errorf("%w to copy the end of the log: %w", errNeedsSpace, err)
	}
	return err
}

// cut overwrites the tail with zeros, and syncs that (I7).
func (s *scan) cut() error {
	if s.tail == nil {
		return nil
	}
	c := s.found.Cut
	for at, end := c.Offset, c.Offset+c.Bytes; at < end; {
		n := min(end-at, int64(len(zeros)))
		if err := overwrite(s.tail.file, zeros[:n], at); err != nil {
			return err
		}
		at += n
	}
	return s.tail.file.Sync()
}
