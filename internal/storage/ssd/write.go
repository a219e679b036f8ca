package ssd

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/storage/store"
)

const (
	recordHeader = 5
	batchSize    = 512 << 10 // bytes; a longer record has its own batch
)

// A batch is records that are written together.
type batch struct {
	region *region
	offset int // in the region
	buffer *buffer
	op     operation // Data has the records so far
}

// A stream appends to one region of its file at a time.
type stream struct {
	region  *region
	open    *batch
	pending int64 // bytes of the buffers of sealed batches
}

// Relocated values have their own stream. They tend to live long, so their regions stay full.
const (
	spillStream = iota
	relocationStream
)

// writer is the state of writing.
type writer struct {
	writeLimit int64 // of the batches of all spill streams, in bytes
	wanted     *file // whose oldest region is to be evicted, or nil

	busy    atomic.Bool
	waiters []func()
}

// Write implements store.SSD.
func (s *Store) Write(key []byte, value [][]byte, relocated bool) (store.SSDRef, store.Status) {
	var ref store.SSDRef
	for _, part := range value {
		ref.Length += uint32(len(part))
	}
	size := recordHeader + len(key) + int(ref.Length)
	if !relocated && size <= maxRegionSize {
		ref.Checksum = checksum(ref.Length, value...)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w, status := s.streamFor(size, relocated)
	if status != store.OK {
		return ref, status
	}
	b := w.open
	data := append(binary.LittleEndian.AppendUint32(append(b.op.Data, byte(len(key))), ref.Length), key...)
	ref.Address = b.region.address(b.offset + len(data))
	for _, part := range value {
		data = append(data, part...)
	}
	b.op.Data = data
	b.region.stored += int64(ref.Length)
	if size > batchSize { // so that its buffer counts as pending before the next is taken
		s.seal(w)
	}
	s.stats.Written++
	s.stats.WrittenBytes += uint64(ref.Length)
	return ref, store.OK
}

// streamFor returns a stream whose open batch has space for size bytes, and the status of Write.
func (s *Store) streamFor(size int, relocated bool) (*stream, store.Status) {
	if relocated {
		if w := &s.source.streams[relocationStream]; s.reserve(s.source, w, size) {
			return w, store.OK
		}
		return nil, store.NoDisk
	}
	f, err := s.place(size)
	switch {
	case err == errTooLarge:
		s.report(&s.stats.Dropped, "values that exceed a region of the SSD file are evicted", err)
		return nil, store.NoDisk
	case err != nil:
		s.report(&s.stats.Dropped, "the SSD does not keep up with writes; values are evicted", err)
		return nil, store.NoDisk
	case !s.reserve(f, &f.streams[spillStream], size):
		s.busy.Store(true)
		return nil, store.SSDBusy
	}
	return &f.streams[spillStream], store.OK
}

// regionFits reports whether the region of w, which has no open batch, has space for size bytes.
func (w *stream) regionFits(size int) bool {
	return w.region != nil && w.region.filled+size <= w.region.file.regionSize
}

func (w *stream) batchFits(size int) bool {
	return w.open != nil && len(w.open.op.Data)+size <= cap(w.open.op.Data)
}

func batchSizeFor(record int) int { return max(batchSize, roundUp(record, disk.DirectBlock)) }

// backlogged reports whether a record of size bytes has to wait for the writes of w.
func (s *Store) backlogged(w *stream, size int) bool {
	limit := s.writeLimit / int64(len(s.files))
	return w.pending > 0 && w.pending+int64(bufferSize(batchSizeFor(size))) > limit
}

// reserve gives w, a stream of f, an open batch with space for size bytes, if it can.
func (s *Store) reserve(f *file, w *stream, size int) bool {
	if w.batchFits(size) {
		return true
	}
	if s.seal(w); !w.regionFits(size) {
		w.region = nil
	}
	spills := w == &f.streams[spillStream]
	if spills && s.backlogged(w, size) {
		return false
	}
	if w.region == nil {
		if spills && len(f.free) < minFree {
			s.wanted = f
			chans.Signal(f.reclaimDue)
			return false
		}
		if len(f.free) == 0 {
			return false
		}
		if w.region = s.allocate(f); spills {
			s.wanted = nil
		}
	}
	r := w.region
	size = min(batchSizeFor(size), f.regionSize-r.filled)
	b := &batch{region: r, offset: r.filled, buffer: s.newBuffer(size)}
	b.op.Op = disk.Op{Write: true, Data: b.buffer.bytes[:0:size], Offset: r.start + int64(r.filled)}
	w.open, r.batches = b, append(r.batches, b)
	return true
}

// Busy implements store.SSD.
func (s *Store) Busy() bool { return s.busy.Load() }

// WhenWritable calls wake once, when a request that has ended with store.SSDBusy may be retried.
func (s *Store) WhenWritable(wake func()) {
	s.mu.Lock()
	defer s.unlock()
	if s.waiters = append(s.waiters, wake); !s.Busy() {
		s.resumeWriters()
	}
}

func (s *Store) resumeWriters() {
	s.busy.Store(false)
	s.wakes, s.waiters = append(s.wakes, s.waiters...), nil
}

// seal queues the open batch of w for writing.
func (s *Store) seal(w *stream) {
	b := w.open
	if b == nil {
		return
	}
	used := len(b.op.Data)
	b.op.Data = b.op.Data[:roundUp(used, disk.DirectBlock)]
	clear(b.op.Data[used:])
	b.op.Done = func(err error) { s.finishWrite(w, b, err) }
	b.region.filled += len(b.op.Data)
	w.open = nil
	w.pending += int64(len(b.buffer.bytes))
	b.region.file.writes.add(&b.op)
}

// finishWrite leaves the values of a failed batch to their checksums.
func (s *Store) finishWrite(w *stream, b *batch, err error) {
	s.mu.Lock()
	defer s.unlock()
	r, f := b.region, b.region.file
	s.dequeue(f, &f.writes, &b.op)
	r.batches = slices.DeleteFunc(r.batches, func(other *batch) bool { return other == b })
	w.pending -= int64(len(b.buffer.bytes))
	s.freeBuffer(b.buffer)
	if err != nil {
		s.report(&s.stats.WriteErrors, "cannot write to the SSD file; values are lost", fmt.Errorf("%s: %w", f.Name(), err))
	}
	if disk.IsFull(err) {
		r.written = false
		if s.park(f); w.region == r {
			s.seal(w)
			w.region = nil
		}
	}
	s.resumeWriters()
	chans.Signal(f.written)
	if len(f.free) < minFree {
		chans.Signal(f.reclaimDue)
	}
}
