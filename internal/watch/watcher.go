package watch

import (
	"context"
	"errors"
	"fmt"
	"iter"
)

// errBreak ends a watch whose consumer has left the loop.
var errBreak = errors.New("the consumer has stopped")

// A watcher is one running watch.
type watcher struct {
	selector
	hub   *Hub
	ctx   context.Context
	yield func(Event, error) bool

	cursor   *cursor
	position uint64 // all selected changes up to it have been delivered
	ticks    uint64 // Hub.ticks at the last progress event
}

// Watch follows the changes that r selects. The first Event has no changes and confirms the
// starting position. The sequence ends only with an error.
func (h *Hub) Watch(ctx context.Context, r Request) iter.Seq2[Event, error] {
	s := selector{string(r.Key), r.Exact}
	return func(yield func(Event, error) bool) {
		w := &watcher{selector: s, hub: h, ctx: ctx, yield: yield}
		if err := w.run(r); err != errBreak {
			yield(Event{}, err)
		}
	}
}

func (w *watcher) run(r Request) error {
	// The cursor comes first, so that it sees every record after the position.
	w.cursor = w.hub.attach(w.selector)
	defer func() { w.hub.detach(w.cursor) }()
	position, err := w.hub.Position(w.ctx)
	if err != nil {
		return err
	}
	if r.Resume && r.After != position {
		return fmt.Errorf("%w: the log is at position %d", ErrCompacted, position)
	}
	w.hub.mu.Lock()
	w.ticks = w.hub.ticks
	w.hub.mu.Unlock()
	if err := w.deliver(Event{Position: position}); err != nil {
		return err
	}
	return w.follow()
}

func (w *watcher) deliver(e Event) error {
	if err := w.ctx.Err(); err != nil {
		return err
	}
	w.position = e.Position
	if !w.yield(e, nil) {
		return errBreak
	}
	return nil
}

// follow delivers events from the queue.
func (w *watcher) follow() error {
	for {
		event, wake, err := w.next()
		if err != nil {
			return err
		}
		if wake == nil {
			if err := w.deliver(event); err != nil {
				return err
			}
			continue
		}
		select {
		case <-wake:
		case <-w.hub.done:
		case <-w.ctx.Done():
			return w.ctx.Err()
		}
	}
}

// next returns an event to deliver, or else a channel to wait for.
func (w *watcher) next() (_ Event, wake <-chan struct{}, _ error) {
	h, c := w.hub, w.cursor
	h.mu.Lock()
	defer h.mu.Unlock()
	if c.at == nil {
		return Event{}, nil, ErrSlow
	}
	for c.at != c.topic.tail && c.at.Position <= h.durable {
		if e := h.advance(c); e.Position > w.position {
			return e, nil, nil
		}
	}
	switch {
	case w.ticks != h.ticks, h.stopped && w.position < h.durable:
		w.ticks = h.ticks
		return Event{Position: h.durable}, nil, nil
	case h.stopped:
		return Event{}, nil, ErrStopped
	}
	return Event{}, c.topic.wake, nil
}
