package server

import (
	"context"
	"iter"
	"sync/atomic"

	"weensydb/internal/backend/watch"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/lockcheck"
)

// A feed carries events from a goroutine, which may block, to a session, which may not.
type feed struct {
	cancel context.CancelFunc
	wake   func()
	room   chan struct{} // holds one token: bytes has decreased
	bytes  atomic.Int64  // of the events that are not completely in the output; see watch.Event.Size

	limited bool // at the last take, the source may have been waiting for room; only the session uses it

	mu     lockcheck.Mutex // guards the rest
	queue  []watch.Event
	err    error // why nothing follows queue
	repeat bool  // the session must report its position again
}

// feedBytes is how much a feed holds before it makes its source wait. One event may exceed it, but
// a large one is only a stub.
const feedBytes = 8 << 10

// refillBytes is the level below which a waiting source is woken.
const refillBytes = feedBytes / 2

// startFeed runs source until it ends or the feed is cancelled.
func startFeed(wake func(), source func(context.Context) iter.Seq2[watch.Event, error]) *feed {
	ctx, cancel := context.WithCancel(context.Background())
	f := &feed{cancel: cancel, wake: wake, room: make(chan struct{}, 1)}
	go func() {
		for event, err := range source(ctx) {
			if f.put(event, err); err != nil || !f.awaitRoom(ctx) {
				return
			}
		}
	}()
	return f
}

// put queues an event or the final error.
func (f *feed) put(event watch.Event, err error) {
	f.mu.Lock()
	first := len(f.queue) == 0
	if f.err = err; err == nil {
		f.queue = append(f.queue, event)
		f.bytes.Add(event.Size())
	}
	f.mu.Unlock()
	if first {
		f.wake()
	}
}

// awaitRoom waits until the feed may take another event, and reports false if ctx ends first.
func (f *feed) awaitRoom(ctx context.Context) bool {
	for f.bytes.Load() >= feedBytes {
		select {
		case <-f.room:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// done notes that an event is completely in the output.
func (f *feed) done(event *watch.Event) {
	if f.bytes.Add(-event.Size()) < refillBytes {
		chans.Signal(f.room)
	}
}

// probe asks the session to send a line although nothing has changed.
func (f *feed) probe() {
	f.mu.Lock()
	f.repeat = true
	f.mu.Unlock()
	f.wake()
}

// ready reports whether take has anything to return.
func (f *feed) ready() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.queue) > 0 || f.err != nil || f.repeat
}

// take returns the queued events, or else the final error. Without either it answers a probe
// with an event that reports progress up to position. It reuses the memory of spent, an earlier result.
func (f *feed) take(position uint64, spent []watch.Event) ([]watch.Event, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	events, repeat := f.queue, f.repeat
	f.queue, f.repeat = spent[:0], false
	f.limited = f.bytes.Load() >= refillBytes
	switch {
	case len(events) > 0:
		return events, nil
	case f.err == nil && repeat:
		events = []watch.Event{{Position: position}}
		f.bytes.Add(events[0].Size())
	}
	return events, f.err
}
