package wal

import (
	"bytes"
	"fmt"
	"os"

	"weensydb/internal/base/sys/disk"
)

// rewriteLast writes the last batch again, and syncs it. If its fsync has failed, the kernel may
// serve it from pages that it considers clean, and no later fsync would write them. Earlier
// batches were synced (I1).
func (l *Log) rewriteLast(s *scan) error {
	if l.control.clean || len(s.segments) == 0 || s.ends[s.current].batch.length == 0 {
		return nil
	}
	seg, header := s.segments[s.current], s.ends[s.current].batch
	batch := make([]byte, header.batchEnd()-header.offset) // in one piece: a direct write pads with zeros
	if _, err := seg.file.ReadAt(batch, header.offset); err != nil {
		return err
	}
	err := overwrite(seg.file, batch, header.offset)
	if err == nil {
		return seg.file.Sync()
	}
	if !l.canRetry(err) {
		return err
	}
	// A full copy-on-write disk can serve reads meanwhile, if it has the batch.
	if l.watched != nil {
		if f, err := openRegular(l.watched.locate(seg.name), os.O_RDONLY); err == nil {
			disk.Evict(f)
			f.Close()
		}
	}
	if !header.heads(seg.file, batch) {
		// Not wrapped, so that it is not retried. The next Open reads what the disk has.
		return fmt.Errorf("the last batch of %s did not reach the disk, and cannot be written again: %v", l.fs.Path(seg.name), err)
	}
	return err
}

// heads reports whether file has the header s, followed by its payload. It overwrites batch.
func (s *excerpt) heads(file File, batch []byte) bool {
	_, err := file.ReadAt(batch, s.offset)
	return err == nil && bytes.Equal(batch[:batchHeaderSize], s.bytes[:]) && checksum(batch[batchHeaderSize:]) == s.payloadSum()
}
