package store

import (
	"encoding/binary"
	"iter"

	"weensydb/internal/storage/arena"
)

// lookahead is how many index slots a scan reads together, so that their cache misses overlap.
// It divides slotsPerPage.
const lookahead = 64

// A place is a stripe and a tag. They belong to a key, so a scan by places sees an item that exists throughout once.
const (
	placesPerStripe = 1 << tagBits
	EndPlace        = stripeCount * placesPerStripe // follows the last place
)

// stopHere is the cost by which a visitor ends a step of walk. The next step begins at the same place.
const stopHere = -1

// walk takes a step of a scan, from a place on. It calls visit, with the stripe locked, for each key with a prefix whose
// item was not flushed. The step ends between two places, when the keys examined and the costs that visit has returned
// add up to PageItems. walk returns the next place, and the position that the step rests on.
func (t *Table) walk(from uint32, prefix string, visit func(s *stripe, key []byte, place uint32) (cost int)) (next uint32, position uint64) {
	s := &t.stripes[from/placesPerStripe]
	s.mu.Lock()
	defer s.mu.Unlock()
	floor := t.floor.Load()
	position = max(s.newest, floor)
	base, last, work := from-from%placesPerStripe, from, 0
	for e, examined := range s.candidates(t.arena, from-base, prefix) {
		place := base + e.tag()
		if place != last && work >= PageItems {
			return place, position
		}
		last, work = place, work+examined
		p := t.arena.At(e.location().page())[e.location().offset():]
		if key := keyAt(p); hasPrefix(key, prefix) && uint48(p[offPosition:]) >= floor {
			cost := visit(s, key, place)
			if cost == stopHere {
				return place, position
			}
			work += cost
		}
	}
	return base + placesPerStripe, position
}

// start is the home of a tag, or the end if the index is empty.
func (x *index) start(tag uint32) int {
	if x.count == 0 {
		return x.slots()
	}
	return x.home(tag)
}

// candidates yields, in order, the entries from a tag on whose keys have a prefix. It also yields the last
// entry of each batch, so that the caller can stop. Each comes with the number of entries that were
// examined since the previous one. The stripe is locked.
func (s *stripe) candidates(a *Arena, from uint32, prefix string) iter.Seq2[entry, int] {
	return func(yield func(entry, int) bool) {
		var b scanBatch
		for slot := s.index.start(from); slot < s.index.slots(); slot += lookahead - slot%lookahead {
			b.read(&s.index, slot, from)
			b.load(a, len(prefix))
			previous := -1
			for i, e := range b.entries[:b.n] {
				if i == b.n-1 || hasPrefix(keyAt(arena.NotNil(b.pages[i])[e.location().offset():]), prefix) {
					if !yield(e, i-previous) {
						return
					}
					previous = i
				}
			}
		}
	}
}

// A scanBatch is consecutive entries of an index, and the pages of their items.
type scanBatch struct {
	n       int
	entries [lookahead]entry
	pages   [lookahead]*page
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

// load finds the pages, and loads the start of each key into the CPU cache. The result only makes
// the compiler keep the loads.
//
//go:noinline
func (b *scanBatch) load(a *Arena, prefixLen int) (sum byte) {
	var first, last [lookahead]*byte
	for i, e := range b.entries[:b.n] {
		p, offset := arena.NotNil(a.At(e.location().page())), e.location().offset()
		b.pages[i], first[i], last[i] = p, &p[offset], &p[min(offset+minItem+prefixLen, PageSize-1)]
	}
	for i := range first[:b.n] {
		sum += *first[i] + *last[i]
	}
	return sum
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

func hasPrefix(key []byte, prefix string) bool {
	return len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix
}
