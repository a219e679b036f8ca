package watch

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"
)

// A watcher whose queue has overflowed is slow if either limit is exceeded.
const (
	MaxStall  = time.Second      // for the consumer to take one event
	maxBehind = 30 * time.Second // to catch up
)

// errBreak ends a watch whose consumer has left the loop.
var errBreak = errors.New("the consumer has stopped")

// A watcher is one running watch.
type watcher struct {
	selector
	hub   *Hub
	ctx   context.Context
	yield func(Event, error) bool
	goals Goal

	started   bool   // the first Event has been delivered
	delivered uint64 // the position of the last Event
	covered   uint64 // all selected changes up to this position have been delivered
	ticks     uint64 // Hub.ticks at the last progress event
	goal      uint64 // the latest from goals

	began   time.Time
	clock   time.Duration // since began, at the last readClock
	stalled bool          // the consumer has just exceeded MaxStall
	behind  time.Time     // of the first overflow since the watcher was last up to date, or zero
}

// Watch follows the changes that r selects. The first Event has no changes and confirms the
// starting position. Large events are stubs. Without r.Single, the sequence ends only with an error.
func (h *Hub) Watch(ctx context.Context, r Request) iter.Seq2[Event, error] {
	s := selector{string(r.Key), r.Exact}
	return func(yield func(Event, error) bool) {
		if r.Single {
			yield(h.single(ctx, s, r.After+1))
			return
		}
		w := &watcher{selector: s, hub: h, ctx: ctx, yield: yield, goals: r.Goal, covered: r.After, ticks: h.tickCount()}
		w.began = time.Now()
		err := w.subscribe(r.Resume)
		for err == nil {
			err = w.subscribe(true)
		}
		if err != errBreak {
			yield(Event{}, err)
		}
	}
}

// subscribe joins the queue, reads what precedes it from the log, and follows it. It returns nil if
// the queue has overflowed and the watcher may subscribe again.
func (w *watcher) subscribe(resume bool) error {
	// The cursor comes first, so that it sees every record after the position.
	c := w.hub.attach(w.selector)
	defer w.hub.detach(c)
	position, err := w.hub.Position(w.ctx)
	switch {
	case err != nil:
		return err
	case !resume:
		w.covered = position
	case w.covered > position:
		return fmt.Errorf("%w: %d is ahead of the log, which ends at %d", ErrCompacted, w.covered, position)
	}
	for w.covered < position {
		if err := w.catchUp(position); err != nil {
			return err
		}
	}
	if err := w.start(); err != nil {
		return err
	}
	return w.follow(c)
}

// start delivers the first Event, once the starting position is known to be valid.
func (w *watcher) start() error {
	if w.started {
		return nil
	}
	w.started = true
	return w.deliver(Event{Position: w.covered})
}

// readClock returns the time since the previous call.
func (w *watcher) readClock() time.Duration {
	before := w.clock
	w.clock = time.Since(w.began)
	return w.clock - before
}

func (w *watcher) deliver(e Event) error {
	w.readClock()
	return w.deliverNext(e)
}

// deliverNext is deliver for a watcher that has not waited since it has last read the clock.
func (w *watcher) deliverNext(e Event) error {
	if err := w.ctx.Err(); err != nil {
		return err
	}
	w.delivered, w.covered = e.Position, e.Position
	if !w.yield(w.hub.deferLarge(e), nil) {
		return errBreak
	}
	w.stalled = w.readClock() > MaxStall
	return nil
}

// overflowed handles the loss of c's queue. It returns ErrSlow, or nil to continue from the log.
func (w *watcher) overflowed(c *cursor) error {
	if w.behind.IsZero() {
		w.behind = time.Now()
	}
	if w.stalled || time.Since(w.behind) > maxBehind {
		return ErrSlow
	}
	w.covered = max(w.covered, c.missed-1)
	return nil
}

// follow delivers live events until c is detached.
func (w *watcher) follow(c *cursor) error {
	w.readClock()
	for {
		event, wake, err := w.next(c)
		switch {
		case err == errDetached:
			return w.overflowed(c)
		case err != nil:
			return err
		case wake == nil:
			if err := w.deliverNext(event); err != nil {
				return err
			}
			continue
		}
		w.stalled, w.behind = false, time.Time{}
		if w.goal > w.delivered {
			w.hub.expect(c.topic, w.goal)
		}
		select {
		case <-wake:
		case w.goal = <-w.goals:
		case <-w.hub.done:
		case <-w.ctx.Done():
			return w.ctx.Err()
		}
		w.readClock()
	}
}

// errDetached reports that a cursor has lost its queue.
var errDetached = errors.New("the queue has overflowed")

// next returns a live event to deliver, or else a channel to wait for.
func (w *watcher) next(c *cursor) (_ Event, wake <-chan struct{}, _ error) {
	h := w.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	if c.at == nil {
		return Event{}, nil, errDetached
	}
	c.delivered = w.delivered
	for c.at != c.topic.tail && c.at.Position <= h.durable {
		if e := h.advance(c); e.Position > w.covered {
			return e, nil, nil
		}
	}
	switch {
	case w.ticks != h.ticks, w.delivered < h.report, h.stopped && w.delivered < h.durable:
		w.ticks = h.ticks
		return Event{Position: h.durable}, nil, nil
	case w.delivered < w.goal && w.goal <= h.durable:
		return Event{h.durable, []Change{{Kind: Reached}}}, nil, nil
	case h.stopped:
		return Event{}, nil, ErrStopped
	}
	return Event{}, c.topic.wake, nil
}
