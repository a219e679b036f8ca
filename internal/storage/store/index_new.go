package store

import (
	"encoding/binary"

	"weensydb/internal/storage/arena"
)

// insertNew is find and insert for the common case of recovery, in one pass: no entry has the tag, so the key
// is new, and the next gap is in the page of the home slot. Otherwise it does nothing and reports
// false. The index is not full.
func (x *index) insertNew(e entry) bool {
	home := uint(x.home(e.tag()))
	slots := arena.NotNil(x.pages[home/slotsPerPage])[home%slotsPerPage*slotSize:]
	place := 0
	for gap := 0; gap+slotSize <= len(slots); gap += slotSize {
		other := entry(binary.LittleEndian.Uint64(slots[gap:]))
		if other == 0 {
			copy(slots[place+slotSize:], slots[place:gap])
			binary.LittleEndian.PutUint64(slots[place:], uint64(e))
			x.count++
			return true
		}
		if other.tag() == e.tag() {
			break
		}
		place += int((other.tag()-e.tag())>>31) * slotSize // if it is lower, without a branch
	}
	return false
}
