package store

import "weensydb/internal/storage/arena"

// Compaction gives pages back that hold few live items: it copies those to the
// head of the chain. It works on one page at a time, so that the stripe's lock
// is held for a few microseconds.

// compact empties a page that is at most level sixteenths full, and reports
// whether it gave one back.
func (s *stripe) compact(t *Table, level int) bool {
	id := s.memory.sparse.least(level)
	return id != 0 && s.empty(t, id)
}

// compactKeepingOrder is compact, except that a Table that evicts leaves the oldest pages of the young and
// the old chain alone. Evicting a large item leaves such a page sparse, and compacting it would send the
// next victims to the back of the line, behind newer items.
func (s *stripe) compactKeepingOrder(t *Table, level int) bool {
	if !t.evictor.evicts() {
		return s.compact(t, level)
	}
	chains := &s.memory.chains
	for _, id := range s.memory.sparse.first[:level+1] {
		for id != 0 && (id == chains[young].tail || id == chains[old].tail) {
			id = t.arena.link(id, pageAfter)
		}
		if id != 0 {
			return s.empty(t, id)
		}
	}
	return false
}

// empty moves all that is alive out of a page, which is then given back. It
// reports false if there was no memory to move it to.
func (s *stripe) empty(t *Table, id pageID) bool {
	a := t.arena
	which := int(a.At(id)[pageChain])
	a.addLive(id, 1) // so that the page stays while its items are looked at
	ok := s.moveIncoming(t, id)
	if ok {
		s.memory.items(a, id, func(loc location, v *view) bool {
			ok = s.moveIfLive(t, which, v)
			return ok
		})
	}
	if a.addLive(id, -1) == 0 {
		s.memory.drop(a, which, id)
		return true
	}
	if id != s.memory.chains[which].head {
		s.memory.sparse.note(a, id) // it was listed with the extra byte
	}
	return false
}

// moveIfLive moves an item to the head of a chain, or of the permanent chain if it belongs there. It
// removes one that has expired or was flushed. It reports false if there was no memory.
func (s *stripe) moveIfLive(t *Table, which int, v *view) bool {
	_, tag := t.place(v.key)
	slot, ok := s.slotOf(tag, v.loc)
	if !ok || s.buryIfDead(t, slot, tag, v, t.clock.now(), t.floor.Load()) {
		return true
	}
	if t.evictor.policy() == EvictExpiring && v.Expiry == Never {
		which = permanent
	}
	if s.reservePages(t, which, v.head, v.value.len(), false, arena.Moving) > 0 {
		return false
	}
	loc := s.memory.move(t.arena, which, v)
	if s.quotas != nil && which != t.arena.chainOf(v.loc) {
		s.count(t.arena, v, loc)
	}
	s.index.set(slot, makeEntry(tag, loc))
	s.memory.kill(t.arena, v.loc, v.size())
	return true
}

// moveIncoming moves the item that begins in an earlier page and ends in this
// one, or goes on beyond it.
func (s *stripe) moveIncoming(t *Table, id pageID) bool {
	a := t.arena
	if a.firstOf(id) == pageHeader {
		return true
	}
	begin := a.prevOf(id)
	for begin != 0 && a.firstOf(begin) == 0 {
		begin = a.prevOf(begin)
	}
	if begin == 0 {
		return true // whatever came in is dead, and so is the page it began in
	}
	var last view
	s.memory.items(a, begin, func(_ location, v *view) bool {
		last = *v
		return true
	})
	if last.loc == 0 || last.loc.offset()+last.size() <= PageSize {
		return true
	}
	return s.moveIfLive(t, int(a.At(begin)[pageChain]), &last)
}
