package store

// inferEvictions follows each effect of replayLocked, on a follower or at a start, so that the chains resemble those of
// the Table that wrote the log. That Table deleted the unread items of its young chain, so those that outlast it were
// read. A client's delete of a young item looks like an eviction. removedYoung is the size of the item that the
// effect has removed from the young chain, or 0.
func (s *stripe) inferEvictions(t *Table, tag uint32, removedYoung int) {
	if removedYoung > 0 {
		s.ghosts.add(tag, young, removedYoung)
	}
	if c := &s.memory.chains[young]; c.tail != c.head && s.victim(t, 0, true) == young {
		s.visit(t, young, c.tail, func(_ int, _ uint32, v *view) { s.moveIfLive(t, old, v) })
	}
}

// sortPermanent moves items that the policy does not cover out of the oldest pages, so that no request
// has to. Only the heads of the chains may keep some.
func (s *stripe) sortPermanent(t *Table) {
	if t.evictor.policy() != EvictExpiring {
		return
	}
	chains := &s.memory.chains
	for range sortingPages {
		unsorted := s.memory.live() - chains[permanent].live - s.memory.expiring
		if unsorted <= 2*PageSize+min(chains[protected].live, PageSize) {
			return
		}
		for _, which := range [...]int{young, old, protected} {
			if c := &chains[which]; c.tail != c.head {
				s.empty(t, c.tail)
			}
		}
	}
}

// sortingPages bounds how many pages of each chain one call of sortPermanent empties. A sweep then sorts about 25 MiB a second.
const sortingPages = 16
