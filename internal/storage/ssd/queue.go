package ssd

import (
	"slices"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/sys/disk"
)

// The limits of what a queue gives to the disk at a time. They always allow one operation.
const (
	maxRunning      = 128
	maxRunningBytes = 8 << 20
)

// An operation is a disk.Op in a queue. Its Done must call Store.dequeue.
type operation struct {
	disk.Op
	number   uint64 // in the order in which its file has started them; 0 while it waits
	canceled bool   // while it waits; see expireReads
}

// A queue has the reads or the writes of one file. Each has its own goroutine, because starting an
// operation blocks while the device is saturated or the file system is frozen.
//
// Only the oldest running operation is timed, and only since the last of the file's earlier ones
// has ended. The time that an operation spends behind others is therefore never a timeout.
type queue struct {
	due signal

	waiting []*operation
	running []*operation // the oldest first
	bytes   int          // of running
	since   int64        // the tick from which running[0] is timed
	overdue bool         // running[0] has exceeded the timeout
	slow    bool         // the last operation that was timed has exceeded it
}

func (q *queue) add(op *operation) {
	q.waiting = append(q.waiting, op)
	chans.Signal(q.due)
}

func (q *queue) addFirst(op *operation) {
	q.waiting = slices.Insert(q.waiting, 0, op)
	chans.Signal(q.due)
}

func (q *queue) len() int { return len(q.waiting) + len(q.running) }

func (q *queue) admits(op *operation) bool {
	return len(q.running) == 0 || len(q.running) < maxRunning && q.bytes+len(op.Data) <= maxRunningBytes
}

// startQueued starts as many of the waiting operations as the limits allow.
func (s *Store) startQueued(f *file, q *queue) {
	ops := make([]*disk.Op, 0, maxRunning)
	s.mu.Lock()
	if len(q.running) == 0 {
		q.since = s.now
	}
	for _, op := range q.waiting {
		if !q.admits(op) {
			break
		}
		f.started++
		op.number = f.started
		q.running = append(q.running, op)
		q.bytes += len(op.Data)
		ops = append(ops, &op.Op)
	}
	q.waiting = slices.Delete(q.waiting, 0, len(ops))
	s.mu.Unlock()

	lockcheck.NoneHeld("SSD I/O")
	f.inFlight.Add(len(ops))
	if s.options.Intercept == nil {
		f.async.Start(ops...)
		return
	}
	for _, op := range ops {
		s.options.Intercept(f.Name(), op, f.async.Start)
	}
}

// dequeue removes an operation that has ended from q.
func (s *Store) dequeue(f *file, q *queue, op *operation) {
	i := slices.Index(q.running, op)
	if i == 0 {
		q.slow, q.overdue = q.overdue, false
	}
	q.running = slices.Delete(q.running, i, i+1)
	q.bytes -= len(op.Data)
	for _, other := range f.queues() {
		if len(other.running) > 0 && other.running[0].number > op.number {
			other.since = s.now
		}
	}
	if len(q.waiting) > 0 {
		chans.Signal(q.due)
	}
	f.inFlight.Done()
}

// markOverdue applies the timeout to the queues of f.
func (s *Store) markOverdue(f *file) {
	for _, q := range f.queues() {
		if len(q.running) > 0 && s.now-q.since >= s.timeout {
			q.overdue = true
		}
	}
}
