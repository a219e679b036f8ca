package watch

import (
	"bytes"
	"context"
	"fmt"
	"iter"
)

const (
	// SmallEvent is the Size of the largest event that travels as it is. A larger one becomes a Stub.
	SmallEvent = 4 << 10

	// A Stub counts as this fraction of its changes in Event.Size. A buffer of stubs thus runs only
	// so far ahead of its consumer that the Cache still has their changes.
	stubWeight = 16
)

// A Source is where the changes of a Stub can be read again.
type Source interface {
	Watch(ctx context.Context, r Request) iter.Seq2[Event, error]
}

// A Stub stands for the changes of a large event, until the consumer has memory for them and calls
// Event.Load. Its key is the narrowest that selects them, so watchers of different prefixes share them.
type Stub struct {
	StubID
	Size   int64 // of the changes, in bytes
	Source Source
	Cache  *Cache
}

// A StubID identifies changes within a Cache.
type StubID struct {
	Log      uint64 // tells apart the Sources that use one Cache
	Position uint64
	Key      string
	Exact    bool
}

// Event returns the event that consists of s.
func (s *Stub) Event() Event { return Event{s.Position, []Change{{Kind: Deferred, Stub: s}}} }

// Stub returns the Stub of an event of one log, or nil.
func (e Event) Stub() *Stub {
	if len(e.Changes) != 1 {
		return nil
	}
	return e.Changes[0].Stub
}

// DeferredSize returns the size of the changes that the stubs of e stand for, or 0 if it has none.
func (e Event) DeferredSize() (size int64) {
	for i := range e.Changes {
		if s := e.Changes[i].Stub; s != nil {
			size += s.Size
		}
	}
	return size
}

// deferLarge returns e, or a Stub if it is large, whose changes the Cache keeps for a while. A merge
// of shards must see flushes and annotations, so events with those are returned as they are.
func (h *Hub) deferLarge(e Event) Event {
	size := e.Size()
	if size <= SmallEvent {
		return e
	}
	prefix, longest := e.Changes[0].Key, 0
	for i := range e.Changes {
		change := &e.Changes[i]
		if change.Kind != Put && change.Kind != Delete {
			return e
		}
		for !bytes.HasPrefix(change.Key, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
		longest = max(longest, len(change.Key))
	}
	id := StubID{Position: e.Position, Key: string(prefix), Exact: longest == len(prefix)}
	h.cache.offer(id, e.Changes, size)
	return (&Stub{StubID: id, Size: size, Source: h, Cache: h.cache}).Event()
}

// fetch reads the changes of s from its Source. There are none if they were a short touch whose item has changed.
func (s *Stub) fetch(ctx context.Context) ([]Change, error) {
	r := Request{Key: []byte(s.Key), Exact: s.Exact, Resume: true, After: s.Position - 1, Single: true}
	for e, err := range s.Source.Watch(ctx, r) {
		if err != nil {
			return nil, err
		}
		if e.Position == s.Position {
			return e.Changes, nil
		}
		if e.Position > s.Position {
			break
		}
	}
	return nil, errNoEvent(s.Position)
}

func errNoEvent(position uint64) error {
	return fmt.Errorf("%w: it has no event at %d", ErrCompacted, position)
}

// single answers a Request.Single from the Cache, or else from the log.
func (h *Hub) single(ctx context.Context, s selector, position uint64) (Event, error) {
	id := StubID{Position: position, Key: s.key, Exact: s.exact}
	if changes := h.cache.peek(id); changes != nil {
		return Event{position, changes}, nil
	}
	event, err := h.readEvent(ctx, s, position)
	if err != nil {
		return Event{}, err
	}
	event, err = h.resolve(ctx, event)
	if len(event.Changes) > 0 {
		h.cache.offer(id, event.Changes, event.Size()) // other nodes may ask for it too
	}
	return event, err
}

// readEvent reads the event at a position from the log.
func (h *Hub) readEvent(ctx context.Context, s selector, position uint64) (Event, error) {
	if err := h.awaitReader(ctx); err != nil {
		return Event{}, err
	}
	defer h.endReader()
	events, err := h.read(ctx, newReplay(h.config.Log, s, position, position))
	if err != nil {
		return Event{}, err
	}
	if len(events) == 0 || events[0].Position != position {
		return Event{}, errNoEvent(position)
	}
	return events[0], nil
}
