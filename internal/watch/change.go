package watch

import (
	"unsafe"

	"weensydb/store"
)

// A selector is a key or a prefix.
type selector struct {
	key   string
	exact bool
}

// selects reports whether e is a change that a watcher of s receives.
func (s selector) selects(e *store.Effect) bool {
	switch e.Kind {
	case store.Put, store.Remove, store.Retime:
		n := len(s.key)
		return (len(e.Key) == n || len(e.Key) > n && !s.exact) && string(e.Key[:n]) == s.key
	case store.FlushIt:
		return true
	case store.Annotate:
		return string(e.Key) == CatalogKey || string(e.Key) == HoldKey
	}
	return false
}

// changeOf copies an effect of the record at a position.
func changeOf(e *store.Effect, position uint64) Change {
	if e.Kind == store.FlushIt {
		return Change{Kind: Flush}
	}
	if e.Kind == store.Remove {
		return Change{Kind: Delete, Key: append([]byte(nil), e.Key...)}
	}
	n := len(e.Key)
	data := e.AppendValue(append(make([]byte, 0, n+e.ValueLen()), e.Key...))
	c := Change{Kind: Put, Key: data[:n:n], Value: data[n:], Flags: e.Item.Flags, Expiry: e.Item.Expiry, CAS: e.Item.CAS, ID: e.Item.ID}
	if e.Kind == store.Annotate {
		c.Kind = Annotation
	} else if e.FreshCAS {
		c.CAS = position
	}
	return c
}

const changeOverhead = int64(unsafe.Sizeof(Change{}))

// changeSize returns the memory of changeOf(e), in bytes.
func changeSize(e *store.Effect) int64 {
	if e.Kind != store.Put && e.Kind != store.Annotate {
		return changeOverhead + int64(len(e.Key))
	}
	return changeOverhead + int64(len(e.Key)+e.ValueLen())
}

// Size returns what a queued event counts, in bytes: its memory, and the weight of its stubs.
func (e Event) Size() int64 {
	size := entrySize
	for i := range e.Changes {
		c := &e.Changes[i]
		size += changeOverhead + int64(len(c.Key)+len(c.Value))
		if c.Stub != nil {
			size += int64(len(c.Stub.Key)) + c.Stub.Size/stubWeight
		}
	}
	return size
}

// sizeOf returns the Event.Size of the effects that s selects, or 0 if there are none.
func (s selector) sizeOf(effects []store.Effect) (size int64) {
	for i := range effects {
		if s.selects(&effects[i]) {
			size = max(size, entrySize) + changeSize(&effects[i])
		}
	}
	return size
}

// eventOf copies the effects that s selects.
func (s selector) eventOf(effects []store.Effect, position uint64) Event {
	event := Event{Position: position}
	for i := range effects {
		if s.selects(&effects[i]) {
			event.Changes = append(event.Changes, changeOf(&effects[i], position))
		}
	}
	return event
}
