package watch

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/storage/store"
)

// A store.Retime lacks the value of its item, which may have left the log. A watcher therefore reads the present
// item, just before it delivers the event. If the item's token is below the position of the touch, the value is
// still the same, and the event is the put that a live watcher has received.
//
// Otherwise the item has expired, or a later event replaces or removes it. The watcher then gets only progress. Its
// copy does not outlive the item, because the touch was an extension.
//
// A client or a restore can also give a later value a lower token. If that may have happened since the touch, the
// watcher also skips the touch of an item that was touched again; the later touch has an event of its own.
//
// That rule needs the position of the item, which a move between shards changes without an event. If the item may
// have moved, only the token decides. Unless the later write follows a flush, or is in the same page of the log,
// the watcher then receives its value early, and again in its own event.

// markTouch changes the kind of an event that was made of these effects, if they are a short touch.
func markTouch(e Event, logged []store.Effect) {
	if logged[0].Kind != store.Retime {
		return
	}
	e.Changes[0].Kind = retime
	if logged[0].Extends() {
		e.Changes[0].Kind = extension
	}
}

func (e Event) isTouch() bool { return len(e.Changes) == 1 && e.Changes[0].Kind >= extension }

// markSuperseded finds the touches in a page whose items a later event of that page stores or deletes.
func markSuperseded(events []Event) {
	first := slices.IndexFunc(events, Event.isTouch)
	if first < 0 {
		return
	}
	changed := map[string]bool{}
	for _, e := range slices.Backward(events[first:]) {
		for i := range e.Changes {
			switch c := &e.Changes[i]; c.Kind {
			case Put, Delete:
				changed[string(c.Key)] = true
			case extension, retime:
				if changed[string(c.Key)] {
					c.Kind = superseded
				}
			}
		}
	}
}

// resolve replaces a short touch by a put or by progress. It returns any other event as it is.
func (h *Hub) resolve(ctx context.Context, e Event) (Event, error) {
	if !e.isTouch() {
		return e, nil
	}
	touch, progress := &e.Changes[0], Event{Position: e.Position}
	if touch.Kind == superseded || h.flushedAfter(e.Position) {
		return progress, nil
	}
	item, err := h.loadItem(ctx, touch.Key, e.Position)
	switch {
	case err != nil:
		return Event{}, err
	case item != nil && item.Item.CAS < e.Position:
		item.Item.Expiry = touch.Expiry
		return Event{e.Position, []Change{ChangeOf(item, e.Position)}}, nil
	case touch.Kind == retime:
		return Event{}, fmt.Errorf("%w: an earlier release has logged the touch at %d without its value, which is gone",
			ErrCompacted, e.Position)
	}
	return progress, nil
}

// flushedAfter reports whether a flush after a position is known to be durable.
func (h *Hub) flushedAfter(position uint64) bool {
	floor := h.config.Table.Floor()
	return position < floor && floor <= h.knownDurable()
}

func (h *Hub) knownDurable() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.durable
}

// loadItem returns the durable state of an item as a store.Put, or nil if it is absent or mayBeRewritten.
func (h *Hub) loadItem(ctx context.Context, key []byte, touch uint64) (*store.Effect, error) {
	record, err := h.readOwn(ctx, key, touch)
	if err == errElsewhere {
		record, err = h.readMoved(ctx, key)
	}
	if err != nil || len(record) == 0 {
		return nil, err
	}
	effects, err := parse(record)
	if err != nil {
		return nil, err
	}
	return &effects[0], nil
}

func (h *Hub) readMoved(ctx context.Context, key []byte) ([]byte, error) {
	if err := h.awaitTurn(ctx, h.askers); err != nil {
		return nil, err
	}
	defer func() { <-h.askers }()
	return h.config.ReadMoved(ctx, key)
}

var errElsewhere = errors.New("the shard does not serve the key")

// readOwn is Config.ReadMoved for the watched Table. Any durable state after the touch will do, so it needs a barrier
// only if the item has changed since the last one.
func (h *Hub) readOwn(ctx context.Context, key []byte, touch uint64) ([]byte, error) {
	if err := h.awaitTurn(ctx, h.loaders); err != nil {
		return nil, err
	}
	defer func() { <-h.loaders }()
	record, position, err := h.copyItem(key)
	if err != nil {
		return nil, err
	}
	if position > touch && h.mayBeRewritten(touch) {
		record = nil
	}
	if position > h.knownDurable() {
		_, err = h.Position(ctx)
	}
	return record, err
}

// mayBeRewritten reports whether an item that has changed since a touch may have another value in spite of a lower
// token. It is false if that change may be a move, which has no event to make up for a skipped touch.
func (h *Hub) mayBeRewritten(touch uint64) bool {
	lowToken, imported := h.config.Table.LastUnordered(h.began)
	return lowToken > touch && imported <= touch
}

func (h *Hub) copyItem(key []byte) (record []byte, position uint64, err error) {
	h.copying.RLock()
	defer h.copying.RUnlock()
	if h.life.Err() != nil {
		return nil, 0, ErrStopped
	}
	record, position, served := h.config.Table.CopyItem(key)
	if !served {
		return nil, 0, errElsewhere
	}
	return record, position, nil
}
