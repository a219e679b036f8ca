package proxy

import (
	"sync"

	"weensydb/internal/base/chans"
)

// A batch is the requests of a client that have arrived together.
type batch struct {
	session  *session
	requests []request
	size     int // in the input buffer, in bytes
	next     sequel
	place

	mayLogIn        bool // one of the requests is undecided; see login.go
	endsReadAhead   bool // the goroutine that has read it ahead reads no further one
	trailingFetches int  // counts the requests after the last write, if any of them fetches

	// These belong to its convoy.
	position int
	sent     int // so many requests have been in one
	omitted  int // so many at the end are left to a later one
}

func (b *batch) rest() []request { return b.requests[b.sent:] }

// markTrail finds the requests after the last write.
func (b *batch) markTrail() {
	for i := len(b.requests) - 1; len(b.written) > 0 && !b.requests[i].writes(); i-- {
		b.requests[i].trails = true
		if b.requests[i].fetches || b.trailingFetches > 0 {
			b.trailingFetches = len(b.requests) - i
		}
	}
}

// A sequel says what follows a batch.
type sequel uint8

const (
	moreRequests sequel = iota
	endOfInput          // the client has closed the connection, or the proxy stops
	hangUp              // the client has sent quit, or something after which no request can be found
	pin                 // a stateful request is at the front of the input
)

// freeBatches are empty, and keep the memory of their slices.
var freeBatches = sync.Pool{New: func() any { return new(batch) }}

func (b *batch) recycle() {
	clear(b.requests)
	*b = batch{requests: b.requests[:0], place: place{keys: b.keys[:0], written: b.written[:0], links: b.links}}
	freeBatches.Put(b)
}

// endsQuietly reports whether the client may send more without waiting for a reply.
func (b *batch) endsQuietly() bool {
	return len(b.requests) > 0 && b.requests[len(b.requests)-1].quiet()
}

// A queue holds the unfinished batches of a client. One goroutine adds to it, and one takes from it.
type queue struct {
	order           *writeOrder
	added, finished chan struct{} // each holds one token

	mu              sync.Mutex // guards the rest
	batches         []*batch
	requests, bytes int // in batches
}

func newQueue(order *writeOrder) *queue {
	return &queue{order: order, added: make(chan struct{}, 1), finished: make(chan struct{}, 1)}
}

// add appends b. If the caller reads ahead, it reports whether that ends.
func (q *queue) add(b *batch, ahead bool) (ends bool) {
	leaves := b.next == endOfInput || b.next == hangUp
	q.order.enter(b)
	q.mu.Lock()
	ends = ahead && (len(q.batches) == 0 || b.next != moreRequests)
	b.endsReadAhead = ends
	q.batches = append(q.batches, b)
	q.requests += len(b.requests)
	q.bytes += b.size
	abandons := leaves && q.requests > 0
	q.mu.Unlock()
	if abandons {
		q.order.abandon(q)
	}
	chans.Signal(q.added)
	return ends
}

// peek returns the unfinished batches. They are valid until finish.
func (q *queue) peek() []*batch {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.batches
}

// each calls f with the unfinished batches. Any goroutine may call it.
func (q *queue) each(f func(*batch)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, b := range q.batches {
		f(b)
	}
}

// front waits for a batch.
func (q *queue) front() *batch {
	for {
		if batches := q.peek(); len(batches) > 0 {
			return batches[0]
		}
		<-q.added
	}
}

// finish removes the first n batches, which have left the order.
func (q *queue) finish(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, b := range q.batches[:n] {
		q.requests -= len(b.requests)
		q.bytes -= b.size
		b.recycle()
	}
	clear(q.batches[:n])
	if n == len(q.batches) {
		q.batches = q.batches[:0]
	} else {
		q.batches = q.batches[n:]
	}
	chans.Signal(q.finished)
}

// length returns the number of unfinished requests.
func (q *queue) length() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.requests
}

// size returns how much of the input buffer they take, in bytes.
func (q *queue) size() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes
}

// awaitEmpty returns when all requests are finished.
func (q *queue) awaitEmpty() {
	for q.length() > 0 {
		<-q.finished
	}
}
