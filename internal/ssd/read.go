package ssd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"weensydb/internal/disk"
	"weensydb/store"
)

const (
	maxReading = 128 // operations in flight

	// A value that has been read waits this long for the requests that have claimed it, which may
	// belong to clients that have stalled or disconnected.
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
	claims  int  // requests that are expected to acquire it
	ahead   bool // one of the claims is from ReadAhead
	pins    int  // by the operation, incomplete fetches and Acquire
}

// A fetch is a request that waits for its values.
type fetch struct {
	refs    []store.SSDRef
	missing int
	since   int64 // tick
	wake    func()
}

// reader is the state of reading.
type reader struct {
	reads     map[uint64]*read // by address
	buffered  int64            // bytes of their buffers
	queue     []*fetch         // waiting for buffer memory
	unstarted []*read
	reading   int // operations in flight
	overdue   int // operations that have timed out and not ended; meanwhile, new reads fail at once
	readsDue  signal
}

// Fetch reads values, and calls wake once, when Acquire has an answer for all of them. It reports
// whether the first was not being read already.
func (s *Store) Fetch(refs []store.SSDRef, wake func()) (fresh bool) {
	s.mu.Lock()
	defer s.unlock()
	f := &fetch{refs: slices.Clone(refs), since: s.now, wake: wake}
	fresh = s.reads[refs[0].Address] == nil
	if !fresh && len(refs) == 1 || len(s.queue) == 0 && s.buffered < s.options.ReadBuffer || s.overdue > 0 {
		s.admit(f, false)
	} else {
		s.queue = append(s.queue, f)
	}
	return fresh
}

// ReadAhead starts to read a value that a request will need. It reports false if the buffers that
// are left are reserved for Fetch.
func (s *Store) ReadAhead(ref store.SSDRef) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buffered+int64(ref.Length) > s.options.ReadBuffer/4*3 || len(s.queue) > 0 || s.overdue > 0 {
		return false
	}
	if s.reads[ref.Address] == nil {
		r := s.newRead(ref, false)
		r.claims, r.ahead = 1, true
	}
	return true
}

// admit gives f all its buffers at once, so that transactions cannot deadlock. That may exceed the limit.
func (s *Store) admit(f *fetch, timedOut bool) {
	f.missing = 1
	for _, ref := range f.refs {
		r := s.reads[ref.Address]
		if r == nil {
			r = s.newRead(ref, timedOut || s.overdue > 0)
		}
		if !r.ahead {
			r.claims++
		}
		if r.ahead, r.pins = false, r.pins+1; r.status == store.SSDRead {
			r.waiters, f.missing = append(r.waiters, f), f.missing+1
		}
	}
	s.arrive(f)
}

func (s *Store) admitQueued() {
	for len(s.queue) > 0 {
		f := s.queue[0]
		timedOut := s.now-f.since >= s.timeout
		if s.buffered >= s.options.ReadBuffer && !timedOut {
			return
		}
		s.queue[0], s.queue = nil, s.queue[1:]
		s.admit(f, timedOut)
	}
}

// arrive notes that f has one more value.
func (s *Store) arrive(f *fetch) {
	if f.missing--; f.missing > 0 {
		return
	}
	for _, ref := range f.refs {
		r := s.reads[ref.Address]
		r.pins, r.since = r.pins-1, s.now
	}
	s.wakes = append(s.wakes, f.wake)
}

// newRead queues a read, or takes the value from a batch that has not been written yet.
func (s *Store) newRead(ref store.SSDRef, timedOut bool) *read {
	region, offset := s.locate(ref)
	r := &read{ref: ref, region: region, status: store.NotFound, since: s.now}
	if s.reads[ref.Address] = r; region == nil {
		return r
	}
	if timedOut {
		s.readTimedOut()
		return r
	}
	block := region.file.async.ReadBlock
	skip := offset % block
	size := roundUp(skip+int(ref.Length), block)
	r.buffer = newBuffer(size)
	r.value = r.buffer.bytes[skip:][:ref.Length]
	s.buffered += int64(len(r.buffer.bytes))
	for _, b := range region.batches {
		if at := offset - b.offset; 0 <= at && at < len(b.op.Data) {
			copy(r.value, b.op.Data[at:])
			s.conclude(r, nil, checksum(r.value) == ref.Checksum) // a relocated value may be corrupt
			return r
		}
	}
	r.status, r.pins = store.SSDRead, 1
	r.op = disk.Op{Data: r.buffer.bytes[:size], Offset: region.start + int64(offset-skip), Done: func(err error) { s.finishRead(r, err) }}
	s.unstarted = append(s.unstarted, r)
	s.readsDue.send()
	return r
}

func (s *Store) startReads() {
	var taken [maxReading]*read
	s.mu.Lock()
	n := copy(taken[:maxReading-s.reading], s.unstarted)
	s.unstarted, s.reading = slices.Delete(s.unstarted, 0, n), s.reading+n
	s.mu.Unlock()
	for _, f := range s.files {
		ops := make([]*disk.Op, 0, maxReading)
		for _, r := range taken[:n] {
			if r.region.file == f {
				ops = append(ops, &r.op)
			}
		}
		s.start(f, ops...)
	}
}

func (s *Store) finishRead(r *read, err error) {
	defer s.inFlight.Done()
	intact := err == nil && checksum(r.value) == r.ref.Checksum
	s.mu.Lock()
	defer s.unlock()
	if s.reading--; len(s.unstarted) > 0 {
		s.readsDue.send()
	}
	if r.status == store.SSDRead {
		s.conclude(r, err, intact)
	} else {
		s.overdue--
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
		s.readTimedOut()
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

func (s *Store) readTimedOut() {
	s.report(&s.stats.Timeouts, "the SSD does not keep up with reads; values are misses", os.ErrDeadlineExceeded)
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
		r.claims, r.ahead = max(0, r.claims-1), false
	}
	if promoted {
		s.stats.Promoted++
		r.claims = 0
	}
	s.unpin(r)
}

// unpin frees the buffer of r once nobody needs it. A failed read stays known until it expires.
func (s *Store) unpin(r *read) {
	if r.pins--; r.pins == 0 && r.claims == 0 {
		s.forget(r)
	} else if r.status == store.NotFound {
		s.freeBuffer(r)
	}
	s.admitQueued()
}

func (s *Store) forget(r *read) {
	delete(s.reads, r.ref.Address)
	s.freeBuffer(r)
}

func (s *Store) freeBuffer(r *read) {
	if r.buffer != nil {
		s.buffered -= int64(len(r.buffer.bytes))
		r.buffer.free()
		r.buffer, r.value, r.op.Data = nil, nil, nil
	}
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
			s.overdue++
			s.conclude(r, os.ErrDeadlineExceeded, false)
		case r.pins == 0 && age >= keep:
			s.forget(r)
		}
	}
	s.admitQueued()
}
