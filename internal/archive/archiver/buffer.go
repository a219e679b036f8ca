package archiver

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/base/chans"
)

const (
	segmentBytes = 8 << 20  // of log, after which a segment is cut without a mark
	bufferBytes  = 64 << 20 // of log that waits for the Store, after which the stream is not read
	// batchOverhead is what the server's log adds to a record that has a batch to itself, in bytes.
	batchOverhead = 96
	// idleSeal is the longest time without a segment. An empty one proves that nothing has happened.
	idleSeal = time.Minute
)

// A buffer turns pages and marks into segments, and holds them until they are stored.
type buffer struct {
	markNow chan struct{} // signals a request

	mu      sync.Mutex // guards the rest
	changed sync.Cond

	open  *archive.Builder
	queue []queued // the first is being stored
	bytes int64    // the logSize of the queue
	marks []mark   // that the stream has not passed

	passed  bool      // open has a newer Complete than the previous segment
	pending bool      // the next mark ends open, even if that is empty
	lastCut time.Time // zero at first, so that a new session stores a segment at once

	// A request asks for a stored segment that covers all that the server has acknowledged before it.
	// These count the requests that were made, that open covers, and that stored segments cover.
	requested, covered, stored uint64
	base                       archive.Base // to be named by the segment that covers the request baseRequest
	baseRequest                uint64
	setup                      archive.Setup // for that segment

	stopping  bool // the archiver is shutting down
	stalled   bool // since the last connection, a segment has recorded a stall
	connected bool
	lostAt    uint64 // Through at the first disconnection since beginBase, or the maximum

	last *archive.Header // the newest stored one of the run, or nil
	own  bool            // this session has stored it
}

type queued struct {
	*archive.Builder
	covered uint64
}

type mark struct {
	archive.Mark
	instance uint64
	requests uint64 // that were made before the server was asked
}

func newBuffer(first archive.Header, last *archive.Header) *buffer {
	b := &buffer{markNow: make(chan struct{}, 1), open: &archive.Builder{Header: first}, last: last}
	b.changed.L = &b.mu
	return b
}

// logSize returns how many bytes the records of a segment can take in the server's log. For an archiver that
// restarts and has lost its buffer, the server keeps only a little more than bufferBytes of that log.
func logSize(h *archive.Header) int64 { return h.RawSize + h.Records*batchOverhead }

// awaitLocked waits until ready returns true, and reports whether ctx is still active.
func (b *buffer) awaitLocked(ctx context.Context, ready func() bool) bool {
	stop := context.AfterFunc(ctx, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.changed.Broadcast()
	})
	defer stop()
	for ctx.Err() == nil && !ready() {
		b.changed.Wait()
	}
	return ctx.Err() == nil
}

// cursor returns the end of the last page.
func (b *buffer) cursor() *logstream.Cursor {
	b.mu.Lock()
	defer b.mu.Unlock()
	return &logstream.Cursor{Position: b.open.Through, Proof: b.open.Proof}
}

// awaitRoom waits until another page may be read, and reports whether ctx is still active.
func (b *buffer) awaitRoom(ctx context.Context) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.awaitLocked(ctx, func() bool { return b.bytes+logSize(&b.open.Header) < bufferBytes })
}

// addPage adds all records of a page, or none.
func (b *buffer) addPage(page logstream.Page) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.open.Clone()
	for _, r := range page.Records {
		if err := b.open.Add(r); err != nil {
			b.open = before
			return fmt.Errorf("%w; the server may be newer than the archiver", err)
		}
	}
	b.open.Through, b.open.Proof = page.Cursor.Position, page.Cursor.Proof
	b.changed.Broadcast()
	b.advanceLocked()
	return nil
}

// requests returns the number of requests so far. It is called before the server is asked for a mark.
func (b *buffer) requests() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.requested
}

// maxMarks limits the marks that wait for a stream that is behind.
const maxMarks = 1000

func (b *buffer) addMark(m mark) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.marks = append(b.marks[:min(len(b.marks), maxMarks-1)], m)
	b.advanceLocked()
}

// advanceLocked takes the marks that the stream has passed, and cuts a segment if one is due.
func (b *buffer) advanceLocked() {
	for len(b.marks) > 0 && b.marks[0].Position <= b.open.Through {
		m := b.marks[0]
		b.marks = b.marks[1:]
		b.open.Complete, b.passed = m.Mark, true
		b.open.Instance = m.instance
		b.pending = b.pending || m.requests > b.covered
		b.covered = m.requests
		if b.baseRequest != 0 && m.requests >= b.baseRequest {
			b.base.Ended = m.Time
			b.open.Base, b.baseRequest = b.base, 0
			b.open.Setup = b.setup
		}
	}
	changed := b.open.Through > b.open.After && !b.open.OnlyRenews()
	wanted := b.pending || changed || time.Since(b.lastCut) >= idleSeal
	// While the Store is slow, segments grow instead of multiplying.
	if b.passed && wanted && len(b.queue) == 0 || logSize(&b.open.Header) >= segmentBytes {
		b.cutLocked()
	}
}

func (b *buffer) cutLocked() {
	b.open.Stopped = b.stopping
	b.queue = append(b.queue, queued{b.open, b.covered})
	b.bytes += logSize(&b.open.Header)
	// The next mark proves that no further record is as old as these, or as the base.
	b.pending = b.open.Records > 0 && !b.open.OnlyRenews() || b.open.Base.Time > b.open.Complete.Time
	b.open = &archive.Builder{Header: b.open.Next()}
	b.passed, b.lastCut = false, time.Now()
	b.changed.Broadcast()
}

func (b *buffer) connect() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pending = b.pending || b.stalled
	b.connected, b.stalled = true, false
	b.changed.Broadcast()
}

// stall cuts a segment that says why the log cannot be read, once after each disconnection.
func (b *buffer) stall(cause string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.own && !b.stalled {
		b.open.Stalled, b.stalled = cause, true
		b.cutLocked()
	}
}

// disconnect drops the marks, because the next connection may have another history beyond the cursor.
func (b *buffer) disconnect() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.connected, b.marks = false, nil
	b.lostAt = min(b.lostAt, b.open.Through)
	b.changed.Broadcast()
	if b.open.Records > 0 || b.passed && b.pending {
		b.cutLocked()
	}
}

// next waits for a segment to store, and links it to the previous one. It returns nil if ctx has ended.
func (b *buffer) next(ctx context.Context) *archive.Builder {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.awaitLocked(ctx, func() bool { return len(b.queue) > 0 }) {
		return nil
	}
	segment := b.queue[0].Builder
	segment.Previous, segment.SinceBase = archive.Sum{}, 0
	if b.last != nil {
		segment.Previous = b.last.Sum
		if segment.Base == b.last.Base {
			segment.SinceBase = b.last.SinceBase + b.last.BodySize
		}
	}
	return segment
}

// markStored removes the result of next.
func (b *buffer) markStored() {
	b.mu.Lock()
	defer b.mu.Unlock()
	first := b.queue[0]
	b.queue[0], b.queue = queued{}, b.queue[1:]
	header := first.Header // a copy, which releases the records
	b.last, b.own, b.stored = &header, true, first.covered
	b.bytes -= logSize(&header)
	b.changed.Broadcast()
	b.advanceLocked()
}

// awaitEmpty waits until the queue has been stored, and returns the last header, or nil.
func (b *buffer) awaitEmpty(ctx context.Context) *archive.Header {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.awaitLocked(ctx, func() bool { return len(b.queue) == 0 })
	return b.last
}

// awaitHeader waits until this session has stored a header that is wanted. It returns nil if ctx has ended.
func (b *buffer) awaitHeader(ctx context.Context, wanted func(*archive.Header) bool) *archive.Header {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.awaitLocked(ctx, func() bool { return b.own && wanted(b.last) }) {
		return nil
	}
	return b.last
}

func (b *buffer) requestLocked() uint64 {
	b.requested++
	chans.Signal(b.markNow)
	return b.requested
}

// storeAll makes the last request, and reports whether a stored segment covers it. It gives up when
// ctx ends, or when there is no connection and nothing left to store.
func (b *buffer) storeAll(ctx context.Context) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stopping = true
	if b.own && !b.connected && !b.stalled {
		b.cutLocked() // spares the next archiver its delay
	}
	request := b.requestLocked()
	b.awaitLocked(ctx, func() bool { return b.stored >= request || !b.connected && len(b.queue) == 0 })
	return b.stored >= request
}

// awaitStored waits until a stored segment covers a request, and reports whether ctx is still active.
func (b *buffer) awaitStored(ctx context.Context, request uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.awaitLocked(ctx, func() bool { return b.stored >= request })
}

// beginBase waits for a connection, and returns a base with its Segment and Began, and the position of the stream.
func (b *buffer) beginBase(ctx context.Context) (base archive.Base, streamed uint64, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	ok = b.awaitLocked(ctx, func() bool { return b.connected })
	b.lostAt = math.MaxUint64
	firstUnstored := b.open.Number - uint64(len(b.queue))
	return archive.Base{Segment: firstUnstored, Began: b.open.Complete.Time}, b.open.Through, ok
}

// nameBase requests a segment that names an uploaded base. It returns 0 if the stream has lost its connection
// before the base's position. The log might then continue with another history than the base has.
func (b *buffer) nameBase(ctx context.Context, base archive.Base, setup archive.Setup) (request uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	decided := func() bool { return b.open.Through >= base.Position || b.lostAt < base.Position }
	if !b.awaitLocked(ctx, decided) || b.lostAt < base.Position {
		return 0
	}
	b.base, b.setup = base, setup
	b.baseRequest = b.requestLocked()
	return b.baseRequest
}
