package proxy

import (
	"slices"
	"sync"

	"weensydb/internal/chans"
	"weensydb/wire"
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

// keptRequests limits the requests and keys of a batch whose memory is used again.
const keptRequests = 128

// reset empties b.
func (b *batch) reset() {
	clear(b.requests[:cap(b.requests)]) // step may have appended those of other batches
	keys, written := keySet{hashes: kept(b.place.keys.hashes)}, keySet{hashes: kept(b.place.written.hashes)}
	*b = batch{requests: kept(b.requests), place: place{keys: keys, written: written}}
}

func kept[T any](s []T) []T {
	if cap(s) > keptRequests {
		return nil
	}
	return s[:0]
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
	requests, bytes int    // in batches
	unordered       bool   // the session waits for its client, so others must not wait for the session
	spare           *batch // or nil
}

func newQueue(order *writeOrder) *queue {
	return &queue{order: order, added: make(chan struct{}, 1), finished: make(chan struct{}, 1)}
}

func (q *queue) newBatch() *batch {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := q.spare
	if q.spare = nil; b == nil {
		b = new(batch)
	}
	return b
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
	}
	q.spare = q.batches[0]
	q.spare.reset()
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
