package store

import (
	"slices"
	"sync/atomic"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/sys/heaplimit"
	"weensydb/internal/storage/keyset"
)

// An order is the ordered index of a Table. It is a cache that Cursors create: nothing of it is logged, and any part
// may be dropped at any time. It has only keys, so a Cursor looks each one up, and only insertions and removals change
// it.
//
// It consists of windows, each of which has the sorted keys of a span. One scan of the Table fills a window.
//
//   - A Cursor that finds no window fills a small one, with as much of its own range as fits. So it waits for one scan.
//   - That suggests that more will come. If they have a prefix in common, such as "user:", a wide window is filled for
//     all of it, in the background. It replaces the small ones.
//
// Invariant: a window has every key in its span whose item is alive or is being logged, in the places that its fill has
// passed. See order_fill.go for the choice of windows, and order_memory.go for their memory.
type order struct {
	arena   *Arena
	buffers Buffers
	work    chan struct{} // see OrderWork

	// spans has those of the windows, or is nil without any. Writers of other keys read nothing else.
	spans atomic.Pointer[[]keyset.Span]
	_     [cacheLine]byte

	mu      lockcheck.RWMutex // mu guards the remaining fields, and the windows.
	windows []*window         // The oldest is first.
	loan    int64             // loan is what buffers has lent, in bytes.
	heap    heaplimit.Backlog
}

// A window is a part of an order.
type window struct {
	prefix  string // All of its keys have it.
	wide    bool
	reverse bool  // If it must shrink, it keeps the end of its span, and not the start.
	limit   int64 // in bytes, unless it is wide

	idle    atomic.Int32 // the calls of AgeOrder since its last use
	wasRead atomic.Bool

	fillMu lockcheck.Mutex // fillMu is held for a step of the fill, and guards found.
	found  [][]byte        // found is a buffer for the keys of a step. They point to their items.

	*keyset.Set
	place   uint32 // where the fill continues; EndPlace when it is ready
	removed uint64 // the position that the absence of keys rests on
	dropped bool
}

func (o *order) init(a *Arena, b Buffers) {
	o.arena, o.buffers, o.work = a, b, make(chan struct{}, 1)
	o.mu.SetRank(rankOrder)
}

func (w *window) ready() bool { return w.place == EndPlace }

func (w *window) use() {
	if w.idle.Load() != 0 {
		w.idle.Store(0)
	}
}

// add is called before the record that creates a key is appended, because a client may then learn its position, and
// list the keys. The key's stripe is locked.
func (o *order) add(key []byte) {
	if o.spans.Load() != nil {
		o.change(key, true, 0)
	}
}

// remove notes that a key has had no item since a position. Its stripe is locked.
func (o *order) remove(key []byte, position uint64) {
	if o.spans.Load() != nil {
		o.change(key, false, position)
	}
}

func (o *order) change(key []byte, added bool, position uint64) {
	if !o.covers(key) {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	resized := false
	for _, w := range o.windows {
		before := w.Bytes()
		if added {
			w.Add(key)
			w.trim()
		} else if w.Has(key) {
			w.Remove(key)
			w.removed = max(w.removed, position)
		}
		resized = resized || w.Bytes() != before
	}
	if resized {
		o.fitLocked()
	}
}

// covers reports whether a window may have key. It takes no lock.
func (o *order) covers(key []byte) bool {
	if spans := o.spans.Load(); spans != nil {
		for i := range *spans {
			if (*spans)[i].Has(key) {
				return true
			}
		}
	}
	return false
}

// publishLocked tells the writers of a change of the windows or their spans.
func (o *order) publishLocked() {
	if len(o.windows) == 0 {
		o.spans.Store(nil)
		return
	}
	isCurrent := func(s keyset.Span, w *window) bool { return s == w.Span }
	if old := o.spans.Load(); old != nil && slices.EqualFunc(*old, o.windows, isCurrent) {
		return
	}
	spans := make([]keyset.Span, len(o.windows))
	for i, w := range o.windows {
		spans[i] = w.Span
	}
	o.spans.Store(&spans)
}

// openLocked adds an empty window.
func (o *order) openLocked(w *window, span keyset.Span) {
	w.Set = keyset.New(span)
	w.fillMu.SetRank(rankFill)
	o.windows = append(o.windows, w)
	o.publishLocked()
	chans.Signal(o.work)
}

// dropLocked drops the windows that meet a condition. A call of fitLocked must follow.
func (o *order) dropLocked(condition func(*window) bool) {
	o.windows = slices.DeleteFunc(o.windows, func(w *window) bool {
		w.dropped = condition(w)
		return w.dropped
	})
}

// DropOrder frees the ordered index. Cursors continue, and build what they need again.
func (t *Table) DropOrder() {
	o := &t.order
	o.mu.Lock()
	defer o.mu.Unlock()
	o.dropLocked(func(*window) bool { return true })
	o.fitLocked()
}

// rewind forgets the positions after last; see Table.Undo.
func (o *order) rewind(last uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, w := range o.windows {
		w.removed = min(w.removed, last)
	}
}

// hasStart reports whether w has the point at which a Cursor enters span.
func (w *window) hasStart(span keyset.Span, reverse bool) bool {
	if reverse {
		return w.Low < span.High && span.High <= w.High
	}
	return w.Low <= span.Low && span.Low < w.High
}

// An excerpt describes the keys that were read from a window.
type excerpt struct {
	removed uint64 // see window
	last    bool   // The Cursor's span has no other keys.
}

// read gets the first n keys of span in a direction, or fewer at the end of a window. It reports false if no window
// has a key of them, or knows that there is none.
func (o *order) read(keys *keyset.Keys, span keyset.Span, n int, reverse bool) (r excerpt, ok bool) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.readLocked(keys, span, n, reverse)
}

func (o *order) readLocked(keys *keyset.Keys, span keyset.Span, n int, reverse bool) (r excerpt, ok bool) {
	for _, w := range o.windows {
		if !w.ready() || !w.hasStart(span, reverse) {
			continue
		}
		w.Read(keys, span, n+1, reverse)
		r = excerpt{w.removed, len(keys.List) <= n && w.Low <= span.Low && span.High <= w.High}
		if len(keys.List) == 0 && !r.last {
			continue
		}
		keys.List = keys.List[:min(n, len(keys.List))]
		w.use()
		if !w.wasRead.Load() {
			w.wasRead.Store(true)
		}
		return r, true
	}
	return excerpt{}, false
}
