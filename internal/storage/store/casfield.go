package store

import "weensydb/internal/storage/arena"

// The CAS token of a new value is its position, and needs no field. A touch changes the position and
// keeps the token, which then needs one. An item with an expiry time therefore has the field from the
// start, so that a full Table can still replace that time by another. A cache evicts instead.
//
// Records say which items have a spare field. A recovery or a follower thus needs the same memory as
// the Table that wrote them, also if that was a release without spare fields. Sweep adds the missing
// fields while there is memory to spare, and otherwise an item's first touch does.

// wantsCASField is the mark for Effect.spareCAS in a record. Releases before 0.5.0 ignore it.
const wantsCASField = visitLow

// reservesCAS reports whether the item of a newly decided effect gets a spare CAS field.
func (t *Table) reservesCAS(e *Effect) bool {
	return !t.evictor.isEvictingCache() && e.Item.Expiry != Never
}

// lacksCASField reports whether an item with these marks has an expiry time, but no CAS field.
func lacksCASField(marks byte) bool { return marks&(hasExpiry|ownCAS) == hasExpiry }

const (
	freeShare     = 8  // addCASFields leaves at least 1/8 of the memory free
	rewrittenStep = 16 // the pages of each chain that one call of addCASFields rewrites
)

// addCASFields rewrites the oldest pages of a stripe, if some of its items lack a CAS field.
func (t *Table) addCASFields(s *stripe) {
	if t.evictor.isEvictingCache() {
		return
	}
	s.mu.Lock()
	defer s.unlock(t)
	for _, which := range [...]int{young, old, protected} {
		c := &s.memory.chains[which]
		for range min(rewrittenStep, c.pages) {
			if s.memory.fieldless == 0 || c.live == 0 || t.arena.Free() < t.arena.Limit()/freeShare {
				break
			}
			s.visit(t, which, c.tail, func(slot int, tag uint32, v *view) { s.rewrite(t, which, slot, tag, v) })
		}
	}
}

// rewrite moves an item to the head of its chain, and adds a missing CAS field.
func (s *stripe) rewrite(t *Table, which, slot int, tag uint32, v *view) {
	a := t.arena
	if !lacksCASField(*a.marks(v.loc)) {
		s.moveIfLive(t, which, v)
		return
	}
	e := v.asPut(a)
	e.spareCAS, e.chain = true, which
	if s.reservePages(t, which, e.headSize(), e.storedLen(), false, arena.Adding) == 0 {
		s.replace(a, slot, tag, v, s.memory.add(a, &e, v.position))
	}
}
