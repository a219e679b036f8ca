package watch

import (
	"context"
	"errors"
)

// catchUp delivers events from the log, up to a position. It returns early if a page is dropped.
func (w *watcher) catchUp(through uint64) error {
	r := newReplay(w.hub.config.Log, w.selector, w.covered+1, through)
	r.strict = !w.started
	for !r.done() {
		first, rest, readErr := w.readPage(r)
		if rest == nil {
			return readErr
		}
		if complete, err := w.deliverPage(first, rest); !complete {
			return err
		}
		if readErr != nil {
			return readErr
		}
		w.covered = r.next - 1
		if ticks := w.hub.tickCount(); ticks != w.ticks {
			w.ticks = ticks
			if err := w.deliver(Event{Position: w.covered}); err != nil {
				return err
			}
		}
	}
	return nil
}

// readPage waits for its turn and reads the next events. The first one, if there is one, stays out
// of the queue, which guarantees progress. With an error, rest is nil unless events precede it.
func (w *watcher) readPage(r *replay) (first Event, rest *cursor, err error) {
	h := w.hub
	if err := h.awaitReader(w.ctx); err != nil {
		return first, nil, err
	}
	defer h.endReader()
	events, err := h.read(w.ctx, r)
	if err != nil && len(events) == 0 {
		return first, nil, err
	}
	if len(events) > 0 {
		first, events = h.deferLarge(events[0]), events[1:]
	}
	rest, stopped := h.hold(events)
	if stopped != nil {
		return first, nil, stopped
	}
	return first, rest, err
}

// awaitReader waits for a turn to read the log. Unless it fails, the caller must call endReader.
func (h *Hub) awaitReader(ctx context.Context) error { return h.awaitTurn(ctx, h.readers) }

// awaitTurn puts a token into turns.
func (h *Hub) awaitTurn(ctx context.Context, turns chan<- struct{}) error {
	select {
	case turns <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-h.done:
		return ErrStopped
	}
}

func (h *Hub) endReader() { <-h.readers }

// read is replay.page during a turn.
func (h *Hub) read(ctx context.Context, r *replay) ([]Event, error) {
	if err := h.interrupted(ctx); err != nil {
		return nil, err
	}
	events, err := r.page(ctx)
	if err == nil {
		return events, nil
	}
	return events, h.explain(ctx, err)
}

// explain returns the error for a failed read of the log, and logs a cause that clients do not see.
func (h *Hub) explain(ctx context.Context, err error) error {
	if interrupted := h.interrupted(ctx); interrupted != nil {
		return interrupted
	}
	if failed, ok := errors.AsType[readError](err); ok {
		h.config.Logger.Warn("cannot read the log for a watch", "err", failed.cause)
	}
	return err
}

// deliverPage delivers what readPage has returned, and reports whether that was all of the page.
func (w *watcher) deliverPage(event Event, rest *cursor) (complete bool, err error) {
	defer w.hub.detach(rest)
	for err = w.start(); err == nil && len(event.Changes) > 0; {
		if event, err = w.hub.resolve(w.ctx, event); err != nil {
			break
		}
		if err = w.deliver(event); err == nil {
			event, err = w.hub.nextHeld(rest)
		}
	}
	if err == errDetached {
		return false, w.overflowed(rest)
	}
	return err == nil, err
}

// nextHeld returns the next event of a queue that hold has made, or at its end the zero Event.
func (h *Hub) nextHeld(c *cursor) (Event, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch c.at {
	case nil:
		return Event{}, errDetached
	case c.topic.tail:
		return Event{}, nil
	}
	return h.advance(c), nil
}

func (h *Hub) tickCount() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.ticks
}
