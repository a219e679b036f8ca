package store

import (
	"encoding/binary"
	"iter"

	"weensydb/internal/base/sys/cpucache"
	"weensydb/internal/storage/arena"
	"weensydb/internal/storage/keyset"
)

// lookahead is how many index slots a scan reads together, so that their cache misses overlap.
// It divides slotsPerPage.
const lookahead = 32

// A place is a stripe and a tag. They belong to a key, so a scan by places sees an item that exists throughout once.
const (
	placesPerStripe = 1 << tagBits
	EndPlace        = stripeCount * placesPerStripe // follows the last place
)

// walk takes a step of a scan, from a place on. The stripe is locked. It calls visit for each key in a span whose
// item was not flushed. The step ends between two
// places, when the costs and the keys examined add up to a budget. walk returns the next place.
func (s *stripe) walk(t *Table, from uint32, span keyset.Span, budget int, visit keyVisitor) uint32 {
	floor, filter := t.floor.Load(), span.Filter()
	base, last := from-from%placesPerStripe, from
	for e, examined := range s.candidates(t.arena, from-base, &filter) {
		place := base + e.tag()
		if place != last && budget <= 0 {
			return place
		}
		last = place
		budget -= examined
		p := t.arena.At(e.location().page())[e.location().offset():]
		if key := keyAt(p); filter.Has(key) && uint48(p[offPosition:]) >= floor {
			cost := visit(key, place)
			if cost == stopHere {
				return place
			}
			budget -= cost
		}
	}
	return base + placesPerStripe
}

// A keyVisitor returns the cost of its work, in keys examined, or stopHere.
type keyVisitor func(key []byte, place uint32) int

// stopHere ends a step of walk. The next one begins at the same place.
const stopHere = -1

// start is the home of a tag, or the end if the index is empty.
func (x *index) start(tag uint32) int {
	if x.count == 0 {
		return x.slots()
	}
	return x.home(tag)
}

// candidates yields, in order, the entries from a tag on whose keys pass a filter. It also yields the last
// entry of each batch, so that the caller can stop. Each comes with the number of entries that were
// examined since the previous one. The stripe is locked.
func (s *stripe) candidates(a *Arena, from uint32, filter *keyset.Filter) iter.Seq2[entry, int] {
	return func(yield func(entry, int) bool) {
		var batches [2]scanBatch // The items of one are on their way into the cache while the other is examined.
		b, next := &batches[0], &batches[1]
		slot := s.index.start(from)
		for more := true; more; b, next = next, b {
			next.n, more = 0, slot < s.index.slots()
			if more {
				next.read(&s.index, slot, from)
				slot += lookahead - slot%lookahead
			}
			previous := -1
			for i := range max(b.n, next.n) {
				if i < next.n {
					next.prefetch(a, i, filter.Reach())
				}
				if i == b.n-1 || i < b.n && filter.Has(keyAt(b.items[i])) {
					if !yield(b.entries[i], i-previous) {
						return
					}
					previous = i
				}
			}
		}
	}
}

// A scanBatch is consecutive entries of an index, and their items.
type scanBatch struct {
	n       int
	entries [lookahead]entry
	items   [lookahead][]byte // each up to the end of its page
}

// read takes the entries from slot to the end of its batch, except those before a tag.
func (b *scanBatch) read(x *index, slot int, from uint32) {
	n, lowest := 0, makeEntry(from, 1) // a gap is 0
	slots := arena.NotNil(x.pages[slot/slotsPerPage])[slot%slotsPerPage*slotSize:]
	for i := range lookahead - slot%lookahead {
		e := entry(binary.LittleEndian.Uint64(slots[i*slotSize:]))
		b.entries[n] = e
		n += int(markIf(e >= lowest, 1)) // a branch would be unpredictable
	}
	b.n = n
}

// prefetch finds the item of an entry, and begins to load so many bytes of its key into the CPU's cache.
func (b *scanBatch) prefetch(a *Arena, i, keyBytes int) {
	loc := b.entries[i].location()
	item := arena.NotNil(a.At(loc.page()))[loc.offset():]
	b.items[i] = item
	cpucache.Prefetch(&item[0])
	cpucache.Prefetch(&item[min(minItem+keyBytes, len(item)-1)])
}

// keyAt returns the key of the item at the start of p, without decoding the rest.
func keyAt(p []byte) []byte {
	marks := p[offMarks]
	i := offRest + int(markIf(marks&hasFlags != 0, 4)+markIf(marks&hasExpiry != 0, 6)+markIf(marks&ownCAS != 0, 8))
	for p[i] >= 0x80 { // the length of the value
		i++
	}
	return p[i+1:][:p[offKeyLen]]
}
