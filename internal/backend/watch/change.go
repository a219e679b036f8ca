package watch

import (
	"unsafe"

	"weensydb/internal/base/placeholder"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
)

// A selector is a key or a prefix.
type selector struct {
	key   string
	exact bool
}

// KindOf returns the kind of the change that e causes, or 0 if watches ignore e or cannot handle it.
func KindOf(e *store.Effect) (Kind, error) {
	switch e.Kind {
	case store.Put, store.Retime:
		if e.Kind == store.Put && placeholder.Is(e.Item.Flags, e.ValueLen(), e.Item.Won, e.Item.Stale) {
			return Delete, nil // the key has no value
		}
		return Put, nil
	case store.Remove:
		return Delete, nil
	case store.FlushIt:
		return Flush, nil
	case store.Annotate:
		return Annotation, nil
	}
	return 0, recordkind.Skip(recordkind.Watch, e.Kind)
}

// selects reports whether e is a change that a watcher of s receives. The caller has checked e with KindOf.
func (s selector) selects(e *store.Effect) bool {
	switch kind, _ := KindOf(e); kind {
	case Put, Delete:
		n := len(s.key)
		return (len(e.Key) == n || len(e.Key) > n && !s.exact) && string(e.Key[:n]) == s.key
	case Annotation:
		return string(e.Key) == CatalogKey || string(e.Key) == HoldKey
	default:
		return kind != 0
	}
}

// ChangeOf copies an effect of the record at a position. KindOf must have returned a kind for it.
func ChangeOf(e *store.Effect, position uint64) Change {
	kind, _ := KindOf(e)
	if kind == Flush || kind == Delete {
		return Change{Kind: kind, Key: append([]byte(nil), e.Key...)}
	}
	n := len(e.Key)
	data := e.AppendValue(append(make([]byte, 0, n+e.ValueLen()), e.Key...))
	c := Change{Kind: kind, Key: data[:n:n], Value: data[n:], Flags: e.Item.Flags, Expiry: e.Item.Expiry, CAS: e.Item.CAS, ID: e.Item.ID}
	if e.FreshCAS {
		c.CAS = position
	}
	return c
}

const changeOverhead = int64(unsafe.Sizeof(Change{}))

// changeSize returns the memory of ChangeOf(e), in bytes.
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
			event.Changes = append(event.Changes, ChangeOf(&effects[i], position))
		}
	}
	return event
}
