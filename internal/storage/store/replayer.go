package store

import (
	"cmp"
	"sync"
	"sync/atomic"

	"weensydb/internal/storage/recordkind"
)

// A Replayer is Table.Replay for a whole log, on several CPUs, and gives the same state. It passes
// changes to items to its lanes, each of which has a goroutine and a range of stripes, so the changes
// to one key keep their order. From the first Replay until Close, nothing else may use the Table.
type Replayer struct {
	table   *Table
	lanes   []lane
	free    chan []change
	running sync.WaitGroup
	failed  atomic.Pointer[error] // why a lane got no memory
	clock   int64                 // the latest time of the records since the last drain; see retime.go

	current, previous *source
	credit            int // bytes that may be queued before the memory limit is checked again
}

type lane struct {
	stripes []stripe
	fill    []change
	queue   chan batch // nil until the first batch
}

// A source is a buffer from which changes are queued.
type source struct {
	buffer  []byte
	bytes   int // of the items that were queued
	batches sync.WaitGroup
}

type batch struct {
	changes []change
	source  *source
}

const (
	batchChanges = 512
	maxBatches   = 64      // of all lanes together
	creditStep   = 1 << 20 // bytes
)

// NewReplayer returns a Replayer that starts up to the given number of goroutines.
func (t *Table) NewReplayer(workers int) *Replayer {
	r := &Replayer{
		table: t, lanes: make([]lane, min(max(workers, 1), maxLoaders)), free: make(chan []change, maxBatches),
		current: new(source), previous: new(source),
	}
	for i := range stripeCount {
		l := r.laneOf(i)
		l.stripes = t.stripes[i-len(l.stripes) : i+1]
	}
	for range maxBatches - len(r.lanes) {
		r.free <- nil
	}
	return r
}

func (r *Replayer) laneOf(stripe int) *lane { return &r.lanes[stripe*len(r.lanes)/stripeCount] }

// Buffer returns size bytes to read the next records into. It is one of two buffers, and the records
// that it held before have been applied.
func (r *Replayer) Buffer(size int) []byte {
	if r.current.bytes > 0 {
		for i := range r.lanes {
			r.submit(&r.lanes[i])
		}
		r.current, r.previous = r.previous, r.current
		r.current.wait()
	}
	if cap(r.current.buffer) < size {
		r.current.buffer = make([]byte, size+size/8) // so that it seldom grows again
	}
	return r.current.buffer[:size]
}

func (s *source) wait() {
	s.batches.Wait()
	s.bytes = 0
}

// Replay is Table.Replay, but the record may be applied later. It must be in the latest Buffer, or
// stay unchanged until Close.
func (r *Replayer) Replay(position uint64, record []byte) error {
	err := r.table.replayRecord(position, record, withinLimit, r)
	if err == nil {
		r.table.last = position
	}
	return err
}

// change queues a change to an item. Near the memory limit it applies it at once, after all that are
// queued, so that ErrMemory is returned for the record that does not fit.
func (r *Replayer) change(position uint64, e *Effect) error {
	if e.Kind != Put && e.Kind != Remove && e.Kind != Retime { // The lanes can apply only these.
		return recordkind.UnhandledError(e.Kind)
	}
	size := maxFixed + len(e.Key) + len(e.parts[0].bytes)
	if r.credit < size {
		if !r.roomy(size + creditStep) {
			if err := r.drain(); err != nil {
				return err
			}
			return r.table.replay(position, e, withinLimit)
		}
		r.credit = size + creditStep
	}
	r.credit, r.current.bytes = r.credit-size, r.current.bytes+size
	stripe, tag := r.table.place(e.Key)
	l := r.laneOf(stripe)
	if l.fill = appendChange(l.fill, stripe, tag, position, e); len(l.fill) == batchChanges {
		r.submit(l)
	}
	return nil
}

// before prepares for an effect that is not queued. Locks and mailboxes share only memory with the
// items, so the queues can go on meanwhile if there is enough.
func (r *Replayer) before(e *Effect) error {
	if e.Lock != nil && r.roomy(r.credit+e.Lock.Size()) {
		return nil
	}
	return r.drain()
}

// roomy reports whether all that is queued certainly fits, and so many bytes more.
func (r *Replayer) roomy(bytes int) bool {
	return r.failed.Load() == nil && r.table.arena.roomy(int64(r.current.bytes)+int64(r.previous.bytes)+int64(bytes))
}

// submit passes the changes that l has collected to its goroutine.
func (r *Replayer) submit(l *lane) {
	if len(l.fill) == 0 {
		return
	}
	if l.queue == nil {
		l.queue = make(chan batch, maxBatches)
		r.running.Go(func() { r.work(l.queue, l.stripes) })
	}
	r.current.batches.Add(1)
	l.queue <- batch{l.fill, r.current}
	l.fill = <-r.free
}

func (r *Replayer) work(queue <-chan batch, stripes []stripe) {
	for b := range queue {
		// The credit does not cover a Retime that moves its item to add a CAS field, so this may be ErrMemory.
		if err := r.table.applyChanges(stripes, b.changes); err != nil {
			r.failed.Store(new(err))
		}
		r.free <- b.changes[:0]
		b.source.batches.Done()
	}
}

// drain applies all that is queued, and then advances the clock.
func (r *Replayer) drain() (err error) {
	r.previous.wait()
	r.current.wait()
	r.credit = 0
	if failure := r.failed.Load(); failure != nil {
		return *failure
	}
	for i := range r.lanes {
		l := &r.lanes[i]
		err = cmp.Or(err, r.table.applyChanges(l.stripes, l.fill))
		l.fill = l.fill[:0]
	}
	r.table.clock.advance(r.clock)
	r.clock = 0
	return err
}

// Close applies what is left and ends the goroutines. It must be called once, also after an error.
// The error is ErrMemory.
func (r *Replayer) Close() error {
	err := r.drain()
	for i := range r.lanes {
		if queue := r.lanes[i].queue; queue != nil {
			close(queue)
		}
	}
	r.running.Wait()
	return err
}
