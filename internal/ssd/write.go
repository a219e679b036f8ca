package ssd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"

	"weensydb/internal/chans"
	"weensydb/internal/disk"
	"weensydb/store"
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
	op     disk.Op // Data has the records so far
}

// A stream appends to one region at a time.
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
	streams    [2]stream
	sealed     []*batch // not yet started
	writeLimit int64    // of the batches of spillStream, in bytes
	writesDue  signal
	written    signal // a batch is done

	busy     atomic.Bool
	waiters  []func()
	deadline int64 // the tick at which writers stop waiting; 0 if the last Write has succeeded
	slow     bool  // the last batch has exceeded the timeout
}

var errNoRegions = errors.New("the disk is full")

// Write implements store.SSD.
func (s *Store) Write(key []byte, value [][]byte, relocated bool) (store.SSDRef, store.Status) {
	var ref store.SSDRef
	for _, part := range value {
		ref.Length += uint32(len(part))
	}
	size, w := recordHeader+len(key)+int(ref.Length), &s.streams[relocationStream]
	if !relocated && size <= s.regionSize {
		w, ref.Checksum = &s.streams[spillStream], checksum(ref.Length, value...)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case size > s.regionSize:
		s.report(&s.stats.Dropped, "values that exceed a region of the SSD file are evicted", fmt.Errorf("a region has %d bytes", s.regionSize))
		return ref, store.NoDisk
	case s.reserve(w, size):
	case relocated:
		return ref, store.NoDisk
	default:
		return ref, s.postpone()
	}
	b := w.open
	data := append(binary.LittleEndian.AppendUint32(append(b.op.Data, byte(len(key))), ref.Length), key...)
	ref.Address = b.region.address(b.offset + len(data))
	for _, part := range value {
		data = append(data, part...)
	}
	if b.op.Data = data; !relocated {
		s.deadline = 0
	}
	b.region.stored += int64(ref.Length)
	s.stats.Written++
	s.stats.WrittenBytes += uint64(ref.Length)
	return ref, store.OK
}

// reserve gives w an open batch with space for size bytes, if it can.
func (s *Store) reserve(w *stream, size int) bool {
	if b := w.open; b != nil && len(b.op.Data)+size <= cap(b.op.Data) {
		return true
	}
	if s.seal(w); w.region != nil && w.region.filled+size > s.regionSize {
		w.region = nil
	}
	spills := w == &s.streams[spillStream]
	size = max(batchSize, roundUp(size, disk.DirectBlock))
	full := w.pending > 0 && w.pending+int64(bufferSize(size)) > s.writeLimit
	if spills && full {
		return false
	}
	if w.region == nil {
		if len(s.free) == 0 || spills && len(s.free) < minFree {
			chans.Signal(s.reclaimDue)
			return false
		}
		w.region = s.allocate()
	}
	r := w.region
	size = min(size, s.regionSize-r.filled)
	b := &batch{region: r, offset: r.filled, buffer: s.newBuffer(size)}
	b.op = disk.Op{Write: true, Data: b.buffer.bytes[:0:size], Offset: r.start + int64(r.filled)}
	w.open, r.batches = b, append(r.batches, b)
	return true
}

// postpone returns the status of a Write that has found no space.
func (s *Store) postpone() store.Status {
	if s.deadline == 0 {
		s.deadline = s.now + s.timeout
	}
	reason := os.ErrDeadlineExceeded
	if len(s.regions)-len(s.parked) < minFree {
		reason = errNoRegions
	} else if !s.slow && s.now < s.deadline {
		s.busy.Store(true)
		return store.SSDBusy
	}
	s.report(&s.stats.Dropped, "the SSD does not keep up with writes; values are evicted", reason)
	return store.NoDisk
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
	b, since := w.open, s.now
	if b == nil {
		return
	}
	used := len(b.op.Data)
	b.op.Data = b.op.Data[:roundUp(used, disk.DirectBlock)]
	clear(b.op.Data[used:])
	b.op.Done = func(err error) { s.finishWrite(w, b, since, err) }
	b.region.filled += len(b.op.Data)
	w.open, w.pending, s.sealed = nil, w.pending+int64(len(b.buffer.bytes)), append(s.sealed, b)
	s.stats.Queued++
	chans.Signal(s.writesDue)
}

func (s *Store) startWrites() {
	s.mu.Lock()
	batches := s.sealed
	s.sealed = nil
	s.mu.Unlock()
	for _, b := range batches {
		s.start(b.region.file, &b.op)
	}
}

// finishWrite leaves the values of a failed batch to their checksums.
func (s *Store) finishWrite(w *stream, b *batch, since int64, err error) {
	defer s.inFlight.Done()
	s.mu.Lock()
	defer s.unlock()
	r := b.region
	r.batches = slices.DeleteFunc(r.batches, func(other *batch) bool { return other == b })
	w.pending -= int64(len(b.buffer.bytes))
	s.stats.Queued--
	s.freeBuffer(b.buffer)
	s.slow = s.now-since >= s.timeout
	if err != nil {
		s.report(&s.stats.WriteErrors, "cannot write to the SSD file; values are lost", fmt.Errorf("%s: %w", r.file.Name(), err))
	}
	if disk.IsFull(err) {
		r.written = false
		if s.park(); w.region == r {
			s.seal(w)
			w.region = nil
		}
	}
	s.resumeWriters()
	chans.Signal(s.written)
	if len(s.free) < minFree {
		chans.Signal(s.reclaimDue)
	}
}
