package proxy

import (
	"slices"
	"sync"

	"weensydb/internal/base/chans"
	"weensydb/internal/wire"
)

// A batch is the requests of a client that have arrived together.
type batch struct {
	requests []request
	size     int // in the input buffer, in bytes
	dialect  wire.Dialect
	place    place
	next     sequel

	endsReadAhead bool // the goroutine that has read it ahead reads no further one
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
	keys, written := keySet{hashes: b.place.keys.hashes[:0]}, keySet{hashes: b.place.written.hashes[:0]}
	*b = batch{requests: b.requests[:0], place: place{keys: keys, written: written}}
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

	mu              sync.Mutex // guards the rest; taken before writeOrder.mu
	batches         []*batch
	requests, bytes int  // in batches
	unordered       bool // the session waits for its client, so others must not wait for the session
}

func newQueue(order *writeOrder) *queue {
	return &queue{order: order, added: make(chan struct{}, 1), finished: make(chan struct{}, 1)}
}

// add appends b. If the caller reads ahead, it reports whether that ends.
func (q *queue) add(b *batch, ahead bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.order.enter(&b.place)
	if q.unordered {
		q.order.leave(&b.place)
	}
	b.endsReadAhead = ahead && (len(q.batches) == 0 || b.next != moreRequests)
	q.batches = append(q.batches, b)
	q.requests += len(b.requests)
	q.bytes += b.size
	chans.Signal(q.added)
	return b.endsReadAhead
}

// front waits for a batch, and returns the unfinished ones. They are valid until finish.
func (q *queue) front() []*batch {
	for {
		q.mu.Lock()
		batches := q.batches
		q.mu.Unlock()
		if len(batches) > 0 {
			return batches
		}
		<-q.added
	}
}

// finish removes the first n batches.
func (q *queue) finish(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, b := range q.batches[:n] {
		q.order.leave(&b.place)
		q.requests -= len(b.requests)
		q.bytes -= b.size
		b.recycle()
	}
	q.batches = slices.Delete(q.batches, 0, n)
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

// setUnordered makes the present batches leave the writeOrder, and later ones too until it is called with false.
func (q *queue) setUnordered(unordered bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.unordered = unordered
	if unordered {
		for _, b := range q.batches {
			q.order.leave(&b.place)
		}
	}
}
