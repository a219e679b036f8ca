package store

import (
	"math"
	"slices"
)

// Protected items have a chain of their own, so that eviction need not pass over them. An account has an
// excess if its recent items, which are those in the young and the protected chain, exceed its protection.
//
//   - Without an excess, its new items enter the protected chain, and so do those at the end of the young chain.
//   - With one, they use the other chains, and so any free memory. Some eviction steps then examine the oldest
//     protected page, and evict the account's unused items. New items thus replace stale ones.
//   - An unused item at the end of the old chain is protected only if all of the account's items fit.
//
// The old chain does not count towards an excess, because a flood of unread items never reaches it. Stale items
// in that chain would use up the protection for good.

const (
	usedShare     = 8 // used items are admitted up to an excess of 1/8, so that a scan does not displace them
	protectedTurn = 5 // one eviction step in five is for the protected chain
)

// shareProtection reduces the protection of all quotas by the same fraction, until it takes at most half of
// the memory, and three quarters of the evictable memory. With more, eviction would search long for victims.
func (m *quotaManager) shareProtection() {
	q := m.current.Load()
	if q == nil {
		return
	}
	capacity := float64(m.arena.Capacity()) * PageSize
	evictable, wanted := capacity, 0.0
	add := func(a *account) {
		unevictable := a.unevictable()
		evictable -= float64(unevictable)
		wanted += float64(max(0, a.size.Load()-unevictable))
	}
	add(q.others)
	for _, a := range q.accounts {
		add(a)
	}
	available := max(1, min(capacity/2, evictable*3/4))
	m.unprotected.Store(math.Float64bits(1 - available/max(wanted, available)))
}

// protection returns how many bytes of the account's evictable items are protected.
func (a *account) protection() int64 {
	if a.removed.Load() { // shareProtection no longer caps its size
		return a.formerProtection.Load()
	}
	wanted := max(0, a.size.Load()-a.unevictable())
	fraction := 1 - math.Float64frombits(a.manager.unprotected.Load())
	return max(int64(fraction*float64(wanted)), a.formerProtection.Load())
}

// evictable returns the bytes of the account's items that the policy covers. The Table evicts.
func (a *account) evictable() int64 {
	items := a.items()
	if a.manager.evictor.policy() == EvictExpiring {
		return items.expiring.Load()
	}
	return items.expiring.Load() + items.permanent.Load()
}

// recent returns the bytes of the account's recent items. After a change of the policy, their chains can
// also hold items that it does not cover.
func (a *account) recent() int64 {
	items := a.items()
	return min(items.young.Load()+items.protected.Load(), a.evictable())
}

func (a *account) hasExcess() bool { return a.recent() > a.protection() }

// hasVictims reports whether the protected chains hold items that may be evicted. All may if q is nil.
func (q *quotaSet) hasVictims() bool {
	has := func(a *account) bool { return a.items().protected.Load() > 0 && a.hasExcess() }
	return q == nil || has(q.others) || slices.ContainsFunc(q.accounts, has)
}

// admits reports whether a new item belongs in the protected chain. The stripe has quotas.
func (s *stripe) admits(key []byte) bool {
	a := s.account(key)
	return a.recent() < a.protection()
}

// admitsUsed reports whether an item that was used lately belongs in the protected chain.
func (s *stripe) admitsUsed(key []byte) bool {
	if s.quotas == nil {
		return false
	}
	a := s.account(key)
	protection := a.protection()
	return a.recent() < protection+protection/usedShare
}

// protects reports whether a quota prevents the eviction of an item, which is in the given chain.
func (s *stripe) protects(which int, key []byte) bool {
	if s.quotas == nil || which == stubs {
		return false
	}
	a := s.account(key)
	if which == protected || which&^large == young {
		return !a.hasExcess()
	}
	return a.evictable() <= a.protection()
}

// protect moves an item to the head page of the protected chain, and reports whether it has. Without
// memory for that, the item stays where it is.
func (s *stripe) protect(t *Table, v *view) bool {
	return v.loc.page() != s.memory.chains[protected].head && s.moveIfLive(t, protected, v)
}

// nextPage returns the page that an eviction step examines, or 0, and its chain. which is the chain that
// the step would choose without quotas.
func (s *stripe) nextPage(t *Table, which int, p pressure) (int, pageID) {
	chains := &s.memory.chains
	if chains[protected].live > 0 && s.examinesProtected(p) {
		return protected, chains[protected].tail
	}
	if !p.protect || which >= stubs {
		return which, chains[which].tail
	}
	// After a recovery or a new quota, a chain can end in any number of items that have to be protected. One
	// request must not move them all, so it tries both ends of the young and the old chain in turn.
	if other := which ^ old; p.stalls/2%2 == 1 && chains[other].live > 0 {
		which = other
	}
	if p.stalls%2 == 1 {
		return which, s.newestPage(t, which)
	}
	return which, chains[which].tail
}

// examinesProtected reports whether an eviction step is for the protected chain.
func (s *stripe) examinesProtected(p pressure) bool {
	s.steps++
	isTurn := (s.steps+uint(s.number))%protectedTurn == 0 // the stripes take their turns in different rounds
	hasNoOther := !p.spare && s.memory.queued() == 0
	return (isTurn || hasNoOther) && (!p.protect || s.quotas.hasVictims())
}

// newestPage returns the newest page of a chain, except its head, in which a live item begins; or else the tail.
func (s *stripe) newestPage(t *Table, which int) pageID {
	c := &s.memory.chains[which]
	id, found := c.head, false
	for id != c.tail && !found {
		id = t.arena.prevOf(id)
		s.memory.items(t.arena, id, func(loc location, v *view) bool {
			_, tag := t.place(v.key)
			_, found = s.slotOf(tag, loc)
			return !found
		})
	}
	return id
}

// compactsFirst reports whether a stripe is compacted as far as possible, because the alternative is to evict
// protected items.
func (s *stripe) compactsFirst(p pressure) bool {
	return p.protect && p.stalls > 0 && s.memory.queued() == 0
}
