package ssd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/storage/store"
)

const (
	// A value that has been read waits this long for the requests that have claimed it, which may
	// belong to clients that have stalled.
	claimTime          = time.Second
	contendedClaimTime = 100 * time.Millisecond // while others wait for buffer memory
)

// A read is a value on its way from a file to the requests that need it.
type read struct {
	ref    store.SSDRef
	region *region
	budget *readBudget // of buffer
	buffer *buffer     // or nil
	value  []byte      // in buffer
	op     operation

	status  store.Status // for Acquire
	since   int64        // the tick at which it ended, or was last offered to a request
	waiters []*fetch
	claims  int  // fetches that have not ended
	ahead   bool // ReadAhead has started it, and no request has come for it yet
	pins    int  // by the operation, incomplete fetches and Acquire
}

func (r *read) intact() bool { return checksum(r.ref.Length, r.value) == r.ref.Checksum }

// A fetch is a request's claim to its values.
type fetch struct {
	refs    []store.SSDRef
	budget  *readBudget
	reads   []*read // nil while it is queued
	missing int
	wake    func()
}

// reader is the state of reading.
type reader struct {
	reads     map[uint64]*read // by address
	readLimit int64            // of all budgets, in bytes
	mixed     readBudget       // of the fetches that need several files
}

// A readBudget is a share of the memory for read buffers. Each file has its own, so that a slow disk
// cannot take the buffers of another.
type readBudget struct {
	buffered int64    // bytes
	queue    []*fetch // waiting for memory
}

// budgetLimit returns the size of each readBudget, in bytes.
func (s *Store) budgetLimit() int64 {
	if len(s.files) == 1 {
		return s.readLimit
	}
	return s.readLimit / int64(len(s.files)+1)
}

func (s *Store) budgetFor(refs ...store.SSDRef) *readBudget {
	budget := &s.mixed
	for _, ref := range refs {
		switch r, _ := s.locate(ref); {
		case r == nil:
		case budget == &s.mixed:
			budget = &r.file.budget
		case budget != &r.file.budget:
			return &s.mixed
		}
	}
	return budget
}

// Fetch reads values, and calls wake once, when Acquire has an answer for all of them. fresh says
// that the first was not being read already. end should be called once, when they are no longer needed.
func (s *Store) Fetch(refs []store.SSDRef, wake func()) (end func(), fresh bool) {
	s.mu.Lock()
	defer s.unlock()
	f := &fetch{refs: slices.Clone(refs), budget: s.budgetFor(refs...), wake: wake}
	fresh = s.reads[refs[0].Address] == nil
	if !fresh && len(refs) == 1 || len(f.budget.queue) == 0 && s.fits(f) {
		s.admit(f)
	} else {
		f.budget.queue = append(f.budget.queue, f)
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
	s.admitAll()
}

// ReadAhead starts to read a value that a request will need. It reports false if the buffers that
// are left are reserved for Fetch.
func (s *Store) ReadAhead(ref store.SSDRef) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r, _ := s.locate(ref); r == nil || r.file.reads.overdue {
		return true
	}
	budget := s.budgetFor(ref)
	if budget.buffered+readCost(ref) > s.budgetLimit()/4*3 || len(budget.queue) > 0 {
		return false
	}
	if s.reads[ref.Address] == nil {
		s.newRead(ref, budget).ahead = true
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
		} else if r.buffer != nil && r.budget == f.budget {
			present += int64(len(r.buffer.bytes))
		}
	}
	return need == 0 || f.budget.buffered+need <= s.budgetLimit() || f.budget.buffered <= present
}

// admit gives f all its buffers at once, so that transactions cannot deadlock.
func (s *Store) admit(f *fetch) {
	f.missing = 1
	for _, ref := range f.refs {
		r := s.reads[ref.Address]
		if r == nil {
			r = s.newRead(ref, f.budget)
		}
		r.ahead, r.claims, r.pins = false, r.claims+1, r.pins+1
		if f.reads = append(f.reads, r); r.status == store.SSDRead {
			r.waiters, f.missing = append(r.waiters, f), f.missing+1
		}
	}
	s.arrive(f)
}

// admitAll admits the queued fetches for which there is memory.
func (s *Store) admitAll() {
	s.admitQueued(&s.mixed)
	for _, f := range s.files {
		s.admitQueued(&f.budget)
	}
}

func (s *Store) admitQueued(b *readBudget) {
	for len(b.queue) > 0 && s.fits(b.queue[0]) {
		f := b.queue[0]
		b.queue[0], b.queue = nil, b.queue[1:]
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
func (s *Store) newRead(ref store.SSDRef, budget *readBudget) *read {
	region, offset := s.locate(ref)
	r := &read{ref: ref, region: region, budget: budget, status: store.NotFound, since: s.now}
	if s.reads[ref.Address] = r; region == nil {
		return r
	}
	block := region.file.async.ReadBlock
	skip := offset % block
	size := roundUp(skip+int(ref.Length), block)
	r.buffer = s.newBuffer(size)
	r.value = r.buffer.bytes[skip:][:ref.Length]
	budget.buffered += int64(len(r.buffer.bytes))
	for _, b := range region.batches {
		if at := offset - b.offset; 0 <= at && at < len(b.op.Data) {
			copy(r.value, b.op.Data[at:])
			s.conclude(r, nil, r.intact()) // a relocated value may be corrupt
			return r
		}
	}
	if region.file.reads.overdue {
		s.conclude(r, os.ErrDeadlineExceeded, false)
		return r
	}
	r.status, r.pins = store.SSDRead, 1
	r.op.Op = disk.Op{Data: r.buffer.bytes[:size], Offset: region.start + int64(offset-skip), Done: func(err error) { s.finishRead(r, err) }}
	region.file.reads.add(&r.op)
	return r
}

func (s *Store) finishRead(r *read, err error) {
	f, intact := r.region.file, err == nil && r.intact()
	s.mu.Lock()
	defer s.unlock()
	s.dequeue(f, &f.reads, &r.op)
	if r.status == store.SSDRead {
		s.conclude(r, err, intact)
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
		r.status, r.ahead = store.TimedOut, false
		s.report(&s.stats.Timeouts, "the SSD does not keep up with reads; values are misses", fmt.Errorf("%s: %w", r.region.file.Name(), err))
	case err != nil:
		s.readFailed(r.region, err)
	case s.Holds(r.ref): // or else its region has been reused
		s.report(&s.stats.Corrupt, "the SSD file has corrupt values; they are misses", fmt.Errorf("%s: %w", r.region.file.Name(), errChecksum))
	}
	s.notify(r)
}

func (s *Store) notify(r *read) {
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
	r := s.reads[ref.Address]
	switch {
	case r == nil || r.status == store.SSDRead:
		return nil, store.SSDRead
	case r.status == store.OK && r.ref == ref:
		r.pins++
		return r.value, store.OK
	}
	s.stats.Misses++
	if r.status == store.TimedOut {
		return nil, store.TimedOut
	}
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
	s.admitAll()
}

// collect forgets r if nobody needs it.
func (s *Store) collect(r *read) {
	if r.pins == 0 && r.claims == 0 && !r.ahead && s.reads[r.ref.Address] == r {
		s.forget(r)
	}
}

func (s *Store) forget(r *read) {
	if delete(s.reads, r.ref.Address); r.buffer != nil {
		r.budget.buffered -= int64(len(r.buffer.bytes))
		s.freeBuffer(r.buffer)
	}
	r.buffer, r.value, r.op.Data = nil, nil, nil
}

// expireReads fails the reads of the files that do not respond, cancels the queued reads whose requests
// have ended, and drops the values that nobody has acquired.
func (s *Store) expireReads() {
	for _, r := range s.reads {
		keep := claimTime
		if len(r.budget.queue) > 0 {
			keep = contendedClaimTime
		}
		queued := r.status == store.SSDRead && r.op.number == 0
		switch {
		case r.status == store.SSDRead && r.region.file.reads.overdue:
			s.abandon(r)
		case queued && r.claims == 0 && !r.ahead:
			r.op.canceled = true
			s.forget(r)
			s.notify(r)
		case r.pins == 0 && s.now-r.since >= s.ticks(keep):
			s.forget(r)
		}
	}
	for _, f := range s.files {
		f.reads.waiting = slices.DeleteFunc(f.reads.waiting, func(op *operation) bool { return op.canceled })
	}
	s.admitAll()
}

// abandon ends a read with a timeout. If the disk has the operation, that keeps the buffer, outside the budget.
func (s *Store) abandon(r *read) {
	s.conclude(r, os.ErrDeadlineExceeded, false)
	r.budget.buffered -= int64(len(r.buffer.bytes))
	if r.op.number != 0 {
		r.buffer = nil
		return
	}
	r.op.canceled = true
	s.freeBuffer(r.buffer)
	r.buffer = nil
	r.pins--
	s.collect(r)
}
