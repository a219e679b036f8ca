package store

import "slices"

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
	protectedShare = 2 // at most 1/2 of the memory is protected; eviction becomes slow with more
	usedShare      = 8 // used items are admitted up to an excess of 1/8, so that a scan does not displace them
	protectedTurn  = 5 // one eviction step in five is for the protected chain
)

// shareProtection divides the protected memory among the quotas, in proportion to their sizes.
func (t *Table) shareProtection() {
	accounts := t.quotas.Load().all()
	if len(accounts) == 0 {
		return
	}
	available := float64(max(1, t.arena.capacity())) * PageSize / protectedShare
	total := 0.0
	for _, a := range accounts {
		total += float64(a.size.Load())
	}
	scale := available / max(total, available)
	for _, a := range accounts {
		a.share.Store(int64(scale * float64(a.size.Load())))
	}
}

// protection returns how many bytes of the account's evictable items are protected.
func (a *account) protection() int64 {
	return max(0, min(a.share.Load(), a.size.Load()-a.unevictable()))
}

// evictable returns the bytes of the account's items that the policy covers. The Table evicts.
func (a *account) evictable() int64 {
	items := a.items()
	if a.table.eviction() == EvictExpiring {
		return items.expiring.Load()
	}
	return items.expiring.Load() + items.permanent.Load()
}

func (a *account) recent() int64 {
	items := a.items()
	return items.young.Load() + items.protected.Load()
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

// protects reports whether a quota keeps an item of a chain from being evicted.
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
	return v.loc.page() != s.log.chains[protected].head && s.moveIfLive(t, protected, v)
}

// nextPage returns the page that an eviction step examines, or 0, and its chain. which is the chain that
// the step would choose without quotas.
func (s *stripe) nextPage(t *Table, which int, p pressure) (int, pageID) {
	chains := &s.log.chains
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
	hasNoOther := !p.spare && s.log.queued() == 0
	return (isTurn || hasNoOther) && (!p.protect || s.quotas.hasVictims())
}

// newestPage returns the newest page of a chain, except its head, in which a live item begins; or else the tail.
func (s *stripe) newestPage(t *Table, which int) pageID {
	c := &s.log.chains[which]
	id, found := c.head, false
	for id != c.tail && !found {
		id = t.arena.prevOf(id)
		s.log.items(t.arena, id, func(loc location, v *view) bool {
			_, tag := t.place(v.key)
			_, found = s.slotOf(tag, loc)
			return !found
		})
	}
	return id
}

// evictUnprotected frees n pages of a cache without sparing used items. It returns fewer if it finds only
// protected ones.
func (t *Table) evictUnprotected(n int, now int64) (freed int) {
	for round, p := 0, (pressure{protect: true}); p.stalls < sortingRounds; round++ {
		before := freed
		p.even = round == 0 && !t.spilling()
		first := int(t.hand.Load() % stripeCount)
		for i := range stripeCount {
			freed += t.forceOut(&t.stripes[(first+i)%stripeCount], now, p)
			t.hand.Add(1)
			if freed >= n || t.blocked() {
				return freed
			}
		}
		if freed <= before {
			p.stalls++
		}
	}
	return freed
}

// compactsFirst reports whether a stripe is compacted as far as possible, because the alternative is to evict
// protected items.
func (s *stripe) compactsFirst(p pressure) bool {
	return p.protect && p.stalls > 0 && s.log.queued() == 0
}
