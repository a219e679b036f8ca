package ssd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"weensydb/internal/chans"
	"weensydb/internal/disk"
	"weensydb/store"
)

const (
	maxReading = 128 // operations in flight, per file

	// A value that has been read waits this long for the requests that have claimed it, which may
	// belong to clients that have stalled.
	claimTime          = time.Second
	contendedClaimTime = 100 * time.Millisecond // while others wait for buffer memory
)

// A read is a value on its way from a file to the requests that need it.
type read struct {
	ref    store.SSDRef
	region *region
	buffer *buffer // or nil
	value  []byte  // in buffer
	op     disk.Op

	status  store.Status // for Acquire
	since   int64        // the tick at which it began, or was last offered to a request
	waiters []*fetch
	claims  int  // fetches that have not ended
	ahead   bool // ReadAhead has started it, and no request has come for it yet
	pins    int  // by the operation, incomplete fetches and Acquire
}

func (r *read) intact() bool { return checksum(r.ref.Length, r.value) == r.ref.Checksum }

// A fetch is a request's claim to its values.
type fetch struct {
	refs    []store.SSDRef
	reads   []*read // nil while it is queued
	missing int
	wake    func()
}

// reader is the state of reading.
type reader struct {
	reads     map[uint64]*read // by address
	buffered  int64            // bytes of their buffers
	readLimit int64            // of buffered
	queue     []*fetch         // waiting for buffer memory
	readsDue  signal
}

// fileReads are the reads of one file, so that a disk that hangs does not affect those of others.
type fileReads struct {
	unstarted []*read
	reading   int // operations in flight
	overdue   int // operations that have timed out and not ended; meanwhile, new reads fail at once
}

// Fetch reads values, and calls wake once, when Acquire has an answer for all of them. fresh says
// that the first was not being read already. end should be called once, when they are no longer needed.
func (s *Store) Fetch(refs []store.SSDRef, wake func()) (end func(), fresh bool) {
	s.mu.Lock()
	defer s.unlock()
	f := &fetch{refs: slices.Clone(refs), wake: wake}
	fresh = s.reads[refs[0].Address] == nil
	if !fresh && len(refs) == 1 || len(s.queue) == 0 && s.fits(f) {
		s.admit(f)
	} else {
		s.queue = append(s.queue, f)
	}
	return func() { s.end(f) }, fresh
}

func (s *Store) end(f *fetch) {
	s.mu.Lock()
	defer s.unlock()
	f.refs = nil // if it is queued, it now needs nothing
	for _, r := range f.reads {
		r.claims--
		s.collect(r)
	}
	s.admitQueued()
}

// ReadAhead starts to read a value that a request will need. It reports false if the buffers that
// are left are reserved for Fetch.
func (s *Store) ReadAhead(ref store.SSDRef) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buffered+readCost(ref) > s.readLimit/4*3 || len(s.queue) > 0 {
		return false
	}
	if s.reads[ref.Address] == nil {
		s.newRead(ref).ahead = true
	}
	return true
}

// readCost returns the largest buffer that a value can need, in bytes.
func readCost(ref store.SSDRef) int64 {
	return int64(bufferSize(int(ref.Length) + disk.DirectBlock - 1))
}

// fits reports whether the limit allows the buffers that f lacks, or no others are in use.
func (s *Store) fits(f *fetch) bool {
	var need, present int64
	for _, ref := range f.refs {
		if r := s.reads[ref.Address]; r == nil {
			need += readCost(ref)
		} else if r.buffer != nil {
			present += int64(len(r.buffer.bytes))
		}
	}
	return need == 0 || s.buffered+need <= s.readLimit || s.buffered <= present
}

// admit gives f all its buffers at once, so that transactions cannot deadlock.
func (s *Store) admit(f *fetch) {
	f.missing = 1
	for _, ref := range f.refs {
		r := s.reads[ref.Address]
		if r == nil {
			r = s.newRead(ref)
		}
		r.ahead, r.claims, r.pins = false, r.claims+1, r.pins+1
		if f.reads = append(f.reads, r); r.status == store.SSDRead {
			r.waiters, f.missing = append(r.waiters, f), f.missing+1
		}
	}
	s.arrive(f)
}

func (s *Store) admitQueued() {
	for len(s.queue) > 0 && s.fits(s.queue[0]) {
		f := s.queue[0]
		s.queue[0], s.queue = nil, s.queue[1:]
		s.admit(f)
	}
}

// arrive notes that f has one more value.
func (s *Store) arrive(f *fetch) {
	if f.missing--; f.missing > 0 {
		return
	}
	for _, r := range f.reads {
		r.pins, r.since = r.pins-1, s.now
		s.collect(r)
	}
	s.wakes = append(s.wakes, f.wake)
}

// newRead queues a read, or takes the value from a batch that has not been written yet.
func (s *Store) newRead(ref store.SSDRef) *read {
	region, offset := s.locate(ref)
	r := &read{ref: ref, region: region, status: store.NotFound, since: s.now}
	if s.reads[ref.Address] = r; region == nil {
		return r
	}
	block := region.file.async.ReadBlock
	skip := offset % block
	size := roundUp(skip+int(ref.Length), block)
	r.buffer = s.newBuffer(size)
	r.value = r.buffer.bytes[skip:][:ref.Length]
	s.buffered += int64(len(r.buffer.bytes))
	for _, b := range region.batches {
		if at := offset - b.offset; 0 <= at && at < len(b.op.Data) {
			copy(r.value, b.op.Data[at:])
			s.conclude(r, nil, r.intact()) // a relocated value may be corrupt
			return r
		}
	}
	if region.file.overdue > 0 {
		s.conclude(r, os.ErrDeadlineExceeded, false)
		return r
	}
	r.status, r.pins = store.SSDRead, 1
	r.op = disk.Op{Data: r.buffer.bytes[:size], Offset: region.start + int64(offset-skip), Done: func(err error) { s.finishRead(r, err) }}
	region.file.unstarted = append(region.file.unstarted, r)
	chans.Signal(s.readsDue)
	return r
}

func (s *Store) startReads() {
	for _, f := range s.files {
		ops := make([]*disk.Op, 0, maxReading)
		s.mu.Lock()
		for _, r := range f.unstarted[:min(len(f.unstarted), maxReading-f.reading)] {
			ops = append(ops, &r.op)
		}
		f.unstarted, f.reading = slices.Delete(f.unstarted, 0, len(ops)), f.reading+len(ops)
		s.mu.Unlock()
		s.start(f, ops...)
	}
}

func (s *Store) finishRead(r *read, err error) {
	defer s.inFlight.Done()
	f, intact := r.region.file, err == nil && r.intact()
	s.mu.Lock()
	defer s.unlock()
	if f.reading--; len(f.unstarted) > 0 {
		chans.Signal(s.readsDue)
	}
	if r.status == store.SSDRead {
		s.conclude(r, err, intact)
	} else {
		f.overdue--
	}
	s.unpin(r)
}

var errChecksum = errors.New("checksum mismatch")

// conclude sets the status of a read, and wakes its waiters.
func (s *Store) conclude(r *read, err error, intact bool) {
	switch r.status, r.since = store.NotFound, s.now; {
	case intact:
		r.status = store.OK
		s.stats.Read++
		s.stats.ReadBytes += uint64(r.ref.Length)
	case err == os.ErrDeadlineExceeded:
		s.report(&s.stats.Timeouts, "the SSD does not keep up with reads; values are misses", fmt.Errorf("%s: %w", r.region.file.Name(), err))
	case err != nil:
		s.readFailed(r.region, err)
	case s.Holds(r.ref): // or else its region has been reused
		s.report(&s.stats.Corrupt, "the SSD file has corrupt values; they are misses", fmt.Errorf("%s: %w", r.region.file.Name(), errChecksum))
	}
	for _, f := range r.waiters {
		s.arrive(f)
	}
	r.waiters = nil
}

func (s *Store) readFailed(r *region, err error) {
	s.report(&s.stats.ReadErrors, "cannot read the SSD file; values are misses", fmt.Errorf("%s: %w", r.file.Name(), err))
}

// Acquire implements store.SSD.
func (s *Store) Acquire(ref store.SSDRef) ([]byte, store.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r := s.reads[ref.Address]; {
	case r == nil || r.status == store.SSDRead:
		return nil, store.SSDRead
	case r.status == store.OK && r.ref == ref:
		r.pins++
		return r.value, store.OK
	}
	s.stats.Misses++
	return nil, store.NotFound
}

// Release implements store.SSD.
func (s *Store) Release(ref store.SSDRef, used, promoted bool) {
	s.mu.Lock()
	defer s.unlock()
	r := s.reads[ref.Address]
	if r.since = s.now; used {
		s.stats.Hits++
		r.ahead = false
	}
	if promoted {
		s.stats.Promoted++
	}
	s.unpin(r)
}

func (s *Store) unpin(r *read) {
	r.pins--
	s.collect(r)
	s.admitQueued()
}

// collect forgets r if nobody needs it.
func (s *Store) collect(r *read) {
	if r.pins == 0 && r.claims == 0 && !r.ahead && s.reads[r.ref.Address] == r {
		s.forget(r)
	}
}

func (s *Store) forget(r *read) {
	if delete(s.reads, r.ref.Address); r.buffer != nil {
		s.buffered -= int64(len(r.buffer.bytes))
		s.freeBuffer(r.buffer)
	}
	r.buffer, r.value, r.op.Data = nil, nil, nil
}

// expireReads fails the reads that have timed out, and drops the values that nobody has acquired.
func (s *Store) expireReads() {
	keep := s.ticks(claimTime)
	if len(s.queue) > 0 {
		keep = s.ticks(contendedClaimTime)
	}
	for _, r := range s.reads {
		switch age := s.now - r.since; {
		case r.status == store.SSDRead && age >= s.timeout:
			r.region.file.overdue++
			s.buffered, r.buffer = s.buffered-int64(len(r.buffer.bytes)), nil // the operation keeps it
			s.conclude(r, os.ErrDeadlineExceeded, false)
		case r.pins == 0 && age >= keep:
			s.forget(r)
		}
	}
	s.admitQueued()
}
