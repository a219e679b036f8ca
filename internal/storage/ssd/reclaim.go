package ssd

import (
	"encoding/binary"
	"io"
	"os"
	"slices"

	"weensydb/internal/base/sys/disk"
)

// minFree is how many regions of a file must be free before new values get one. The other is for relocation.
const minFree = 2

// reclaim frees regions of f until it has minFree. Eviction takes no time, so it waits until the space is needed.
func (s *Store) reclaim(f *file) {
	for {
		s.mu.Lock()
		r, compact := f.victim()
		if !compact && s.wanted != f {
			r = nil
		}
		if w := &f.streams[relocationStream]; w.region == r {
			w.region = nil
		}
		empty := r != nil && r.values == 0
		s.mu.Unlock()
		if r == nil || compact && !empty && !s.compact(r) {
			return
		}
		s.mu.Lock()
		lost := uint64(r.values)
		if compact {
			s.stats.RegionsReclaimed++
			s.stats.NotRelocated += lost
		} else {
			s.stats.RegionsEvicted++
			s.stats.Evicted += lost
			s.stats.EvictedBytes += uint64(r.bytes)
		}
		s.release(r)
		s.unlock()
		if lost > 0 {
			s.table.DropReclaimed()
		}
	}
}

// victim returns the region to free, or nil. If a quarter of some region has been overwritten or
// deleted, the emptiest is compacted. Otherwise the file is full, and the oldest is evicted.
func (f *file) victim() (r *region, compact bool) {
	if len(f.free) >= minFree {
		return nil, false
	}
	var oldest, emptiest *region
	relocation := &f.streams[relocationStream]
	for _, r := range f.regions {
		if !r.inUse() || len(r.batches) > 0 || r == f.streams[spillStream].region {
			continue
		}
		if oldest == nil || r.sequence < oldest.sequence {
			oldest = r
		}
		if r != relocation.region && r.bytes <= r.stored/4*3 && (emptiest == nil || r.bytes < emptiest.bytes) {
			emptiest = r
		}
	}
	if emptiest != nil {
		return emptiest, true
	}
	return oldest, false
}

// compact relocates the live values of r, up to any damage. It reports false if s is closed first.
func (s *Store) compact(r *region) bool {
	f := r.file
	s.mu.Lock()
	source := &regionReader{store: s, region: r, buffer: s.newBuffer(batchSize)}
	s.mu.Unlock()
	var header [recordHeader]byte
	var record []byte
	for offset := 0; ; {
		if _, err := io.ReadFull(source, header[:1]); err != nil {
			break
		}
		keyLen := int(header[0])
		if offset++; keyLen == 0 {
			continue
		}
		_, err := io.ReadFull(source, header[1:])
		size := int64(keyLen) + int64(binary.LittleEndian.Uint32(header[1:]))
		if offset += recordHeader - 1; err != nil || size > int64(r.filled-offset) {
			break
		}
		record = slices.Grow(record[:0], int(size))[:size]
		if _, err := io.ReadFull(source, record); err != nil {
			break
		}
		if s.relocate(f, record[:keyLen], r.address(offset+keyLen), record[keyLen:]) && !s.pace(f) {
			return false
		}
		offset += len(record)
	}
	if source.closed {
		return false
	}
	s.freeBuffer(source.buffer)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seal(&f.streams[relocationStream])
	return true
}

// relocate is Table.Relocate for a value of f, which Write then keeps in f.
func (s *Store) relocate(f *file, key []byte, address uint64, value []byte) bool {
	s.relocating.Lock()
	defer s.relocating.Unlock()
	s.source = f
	return s.table.Relocate(key, address, value)
}

// pace counts a relocation, and waits while the disk is behind. It reports false if s is closed.
func (s *Store) pace(f *file) (open bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.Relocated++
	for open = true; open && f.streams[relocationStream].pending > batchSize; {
		s.mu.Unlock()
		open = s.await(f.written)
		s.mu.Lock()
	}
	return open
}

// A regionReader reads a region from its start.
type regionReader struct {
	store  *Store
	region *region
	buffer *buffer
	offset int
	unread []byte
	closed bool // the buffer may still be in use
}

func (r *regionReader) Read(to []byte) (int, error) {
	if len(r.unread) == 0 {
		if err := r.fill(); err != nil {
			return 0, err
		}
	}
	n := copy(to, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *regionReader) fill() error {
	s, data := r.store, r.buffer.bytes[:min(batchSize, r.region.filled-r.offset)]
	if len(data) == 0 {
		return io.EOF
	}
	f, done := r.region.file, make(chan error, 1)
	op := &operation{Op: disk.Op{Data: data, Offset: r.region.start + int64(r.offset)}}
	op.Done = func(err error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.dequeue(f, &f.reads, op)
		done <- err
	}
	s.mu.Lock()
	f.reads.addFirst(op) // writers may be waiting for the region
	s.mu.Unlock()
	select {
	case <-s.quit:
		r.closed = true
		return os.ErrClosed
	case err := <-done:
		if err != nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.readFailed(r.region, err)
			return err
		}
	}
	r.unread, r.offset = data, r.offset+len(data)
	return nil
}
