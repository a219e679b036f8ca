package ssd

import (
	"encoding/binary"
	"io"
	"os"
	"slices"

	"weensydb/internal/disk"
)

// minFree is how many regions must be free before new values get one. The other is for relocation.
const minFree = 2

// reclaim frees regions until there are minFree.
func (s *Store) reclaim() {
	for {
		s.mu.Lock()
		r, compact := s.victim()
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
// deleted, the emptiest is compacted. Otherwise the files are full, and the oldest is evicted.
func (s *Store) victim() (r *region, compact bool) {
	if len(s.free) >= minFree {
		return nil, false
	}
	var oldest, emptiest *region
	relocation := &s.streams[relocationStream]
	for _, r := range s.regions {
		if r.sequence == 0 || len(r.batches) > 0 || r == s.streams[spillStream].region {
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
	if s.streams[spillStream].region != nil {
		return nil, false // eviction takes no time, so it can wait until the space is needed
	}
	if oldest == relocation.region {
		relocation.region = nil
	}
	return oldest, false
}

// compact relocates the live values of r, up to any damage. It reports false if s is closed first.
func (s *Store) compact(r *region) bool {
	w := &s.streams[relocationStream]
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
		if s.table.Relocate(record[:keyLen], r.address(offset+keyLen), record[keyLen:]) && !s.pace(w) {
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
	s.seal(w)
	return true
}

// pace counts a relocation, and waits while the disk is behind. It reports false if s is closed.
func (s *Store) pace(w *stream) (open bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.Relocated++
	for open = true; open && w.pending > batchSize; {
		s.mu.Unlock()
		open = s.await(s.written)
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
	done := make(chan error, 1)
	op := &disk.Op{Data: data, Offset: r.region.start + int64(r.offset), Done: func(err error) {
		done <- err
		s.inFlight.Done()
	}}
	s.workers.Go(func() { s.start(r.region.file, op) }) // it may block, and Close waits for the caller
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
