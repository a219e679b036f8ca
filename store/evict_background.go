package store

// mirrorLeader follows a replayed effect, so that the chains resemble those of the leader when this Table
// takes over. The leader deletes the unread items of its young chain, so those that outlast it were read.
// removedYoung is the size of the item that the effect has removed from the young chain, or 0.
func (s *stripe) mirrorLeader(t *Table, tag uint32, removedYoung int) {
	if removedYoung > 0 {
		s.ghosts.add(tag, young, removedYoung)
	}
	if c := &s.log.chains[young]; c.tail != c.head && s.victim(t, 0, true) == young {
		s.visit(t, young, c.tail, func(_ int, _ uint32, v *view) { s.moveIfLive(t, old, v) })
	}
}

// sortPermanent moves items that the policy does not cover out of the oldest pages, so that no request
// has to. Only the heads of the chains may keep some.
func (s *stripe) sortPermanent(t *Table) {
	if t.evictor.policy() != EvictExpiring {
		return
	}
	chains := &s.log.chains
	for range sortingPages {
		unsorted := s.log.live() - chains[permanent].live - s.log.expiring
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
