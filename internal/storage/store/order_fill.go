package store

import (
	"slices"
	"strings"
	"unicode"

	"weensydb/internal/storage/keyset"
)

// Each insertion and removal compares its key with every window, so their number is limited.
const maxSmall, maxWide = 16, 8

// A small window takes at most a part of the memory of the items. The first one of a listing is smaller, because each
// key that it sorts delays the first page.
const (
	firstShare, laterShare = 4096, 32
	minWindow              = 64 << 10 // bytes
)

// windowFor returns the window in whose fill a Cursor must take a step, and may open one. It returns nil if another
// Cursor has just completed one. keys is a buffer.
func (o *order) windowFor(c *Cursor, span keyset.Span, keys *keyset.Keys) *window {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, ok := o.readLocked(keys, span, 1, c.Reverse); ok {
		return nil
	}
	// Cursors with the same prefix share a window, since nothing else identifies them.
	isOwn := func(w *window) bool { return !w.wide && w.prefix == c.Prefix && w.hasStart(span, c.Reverse) }
	for _, w := range o.windows {
		if isOwn(w) && !w.ready() {
			w.use()
			return w
		}
	}
	defer o.fitLocked()
	share := int64(firstShare)
	if slices.ContainsFunc(o.windows, isOwn) { // c has reached the end of that window
		o.dropLocked(isOwn)
		share = laterShare
	} else {
		o.widenLocked(c.Prefix)
	}
	if other := o.vacateLocked(); other != nil {
		return other
	}
	w := &window{prefix: strings.Clone(c.Prefix), reverse: c.Reverse, limit: max(o.arena.Used()/share, minWindow)}
	o.openLocked(w, keyset.Span{Low: strings.Clone(span.Low), High: strings.Clone(span.High)})
	return w
}

// vacateLocked makes room for a small window, by dropping the one that was used least recently. That must not cost
// another Cursor the scan that it has just made. Otherwise it returns a window to help with meanwhile.
func (o *order) vacateLocked() (unfinished *window) {
	small := slices.DeleteFunc(slices.Clone(o.windows), func(w *window) bool { return w.wide })
	if len(small) < maxSmall {
		return nil
	}
	spare := slices.DeleteFunc(slices.Clone(small), func(w *window) bool { return !w.wasRead.Load() && w.age() == 0 })
	if len(spare) == 0 {
		if w := o.unfinishedLocked(true); w != nil {
			return w
		}
		if w := o.unfinishedLocked(false); w != nil {
			return w
		}
		spare = small
	}
	victim := slices.MaxFunc(spare, func(a, b *window) int { return int(a.idle.Load() - b.idle.Load()) })
	o.dropLocked(func(w *window) bool { return w == victim })
	return nil
}

// unfinishedLocked returns the oldest window of a kind that is not ready, or nil.
func (o *order) unfinishedLocked(wide bool) *window {
	for _, w := range o.windows {
		if w.wide == wide && !w.ready() {
			return w
		}
	}
	return nil
}

// widenLocked opens a wide window if a new listing of a prefix has something in common with an earlier one. Unrelated
// listings get a window for all keys only when there are many, because it makes all insertions slower.
func (o *order) widenLocked(prefix string) {
	best, related := "", len(o.windows) >= maxSmall/2
	for _, w := range o.windows {
		shared := prefix[:keyset.Shared(prefix, w.prefix)]
		if w.prefix != prefix {
			shared = strings.TrimRightFunc(shared, isWordPart) // "user:1" becomes "user:"
		}
		related = related || shared != "" || w.prefix == prefix
		best = max(best, shared)
	}
	if related {
		o.openWideLocked(best)
	}
}

func isWordPart(r rune) bool {
	return r > unicode.MaxASCII || unicode.IsLetter(r) || unicode.IsDigit(r)
}

// openWideLocked opens a wide window for a prefix, unless there is one. One that has lacked memory is filled again only
// when much more is free.
func (o *order) openWideLocked(prefix string) {
	wide := 0
	for _, w := range o.windows {
		if !w.wide {
			continue
		}
		wide++
		if !strings.HasPrefix(prefix, w.prefix) {
			continue
		}
		w.use()
		if w.Span == spanOf(w.prefix) || o.arena.Free() <= 2*o.bytesLocked() {
			return
		}
		o.dropLocked(func(other *window) bool { return other == w })
		o.openWideLocked(w.prefix)
		return
	}
	if wide >= maxWide && prefix != "" {
		o.openWideLocked("")
		return
	}
	prefix = strings.Clone(prefix)
	o.openLocked(&window{prefix: prefix, wide: true}, spanOf(prefix))
}

// WidePrefixes returns the prefixes for which the ordered index is kept. A follower passes the leader's to KeepOrder,
// so that listings remain fast when it takes over.
func (t *Table) WidePrefixes() (prefixes []string) {
	o := &t.order
	o.mu.RLock()
	defer o.mu.RUnlock()
	for _, w := range o.windows {
		if w.wide {
			prefixes = append(prefixes, w.prefix)
		}
	}
	return prefixes
}

// KeepOrder makes the ordered index cover prefixes, as if Cursors had just used them.
func (t *Table) KeepOrder(prefixes []string) {
	o := &t.order
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, prefix := range prefixes {
		o.openWideLocked(prefix)
	}
	o.fitLocked()
}

// fill takes a short step in the fill of w, and reports whether w is ready. It adds about the keys examined to a count.
func (t *Table) fill(w *window, examined *int) bool {
	o := &t.order
	w.fillMu.Lock()
	defer w.fillMu.Unlock()
	o.mu.RLock()
	span, place, dropped := w.Span, w.place, w.dropped
	o.mu.RUnlock()
	if place == EndPlace || dropped {
		return true
	}
	s := &t.stripes[place/placesPerStripe]
	s.mu.Lock()
	defer s.mu.Unlock()
	*examined += min(s.index.count, fillStep)
	w.found = w.found[:0]
	next := s.walk(t, place, span, fillStep, func(key []byte, _ uint32) int {
		w.found = append(w.found, key)
		return addCost
	})
	o.mu.Lock()
	defer o.mu.Unlock()
	w.AddAll(w.found)
	w.place, w.removed = next, max(w.removed, s.newest)
	w.trim()
	if w.ready() && w.wide && !w.dropped {
		o.dropLocked(func(other *window) bool { return other != w && w.Low <= other.Low && other.High <= w.High })
	}
	o.fitLocked()
	return w.ready()
}

// fillStep is how many keys a step of a fill examines at most, which takes about 50 µs.
const fillStep = 2048

// addCost is about how many keys a scan examines in the time that it takes to sort one.
const addCost = 24

// trim keeps a small window within its limit. A scan meets the keys in random order, so a window that exceeds the share
// of its limit for the part that is scanned would exceed all of it. It shrinks early, and so sorts fewer keys.
func (w *window) trim() {
	if w.wide {
		return
	}
	const parts = 1024
	allowed := max(w.limit*int64(w.place/(EndPlace/parts))/parts, minWindow)
	for w.Bytes() > allowed {
		w.Cut(w.reverse)
	}
}
