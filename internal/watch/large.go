package watch

import (
	"maps"
	"sync"
	"unsafe"
	"weak"
)

// largeEvents lets watchers share the large events that they read from the log. Without it, each
// watcher of a key would hold its own copy of a value that was too large for the queue.
type largeEvents struct {
	mu     sync.Mutex
	events map[eventID]weakChanges
}

type eventID struct {
	selector
	position uint64
}

// weakChanges is a slice that does not keep its elements alive.
type weakChanges struct {
	first  weak.Pointer[Change]
	length int
}

// share returns e, or an equal Event that another watcher still holds.
func (l *largeEvents) share(s selector, e Event) Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	id := eventID{s, e.Position}
	if first := l.events[id].first.Value(); first != nil {
		return Event{e.Position, unsafe.Slice(first, l.events[id].length)}
	}
	if l.events == nil {
		l.events = map[eventID]weakChanges{}
	}
	maps.DeleteFunc(l.events, func(_ eventID, c weakChanges) bool { return c.first.Value() == nil })
	l.events[id] = weakChanges{weak.Make(&e.Changes[0]), len(e.Changes)}
	return e
}
