package store

// Eviction is S3-FIFO (Yang and others, SOSP 2023). New items are put in the young chain, which has at
// least a tenth of the memory; see evict_share.go. At its end, items that were used meanwhile move to the
// old chain and the others are evicted. Their tags are remembered for a while as ghosts, and a new item
// that has such a ghost is put in the old chain at once. At the end of the old chain, items that were used
// since they were last examined are put back at its head, and the others are evicted. So items that are
// read once, as by a scan, do not push out what is still in use.
//
// A chain holds its items in the order of arrival, so to evict is to empty its oldest page.
// This file says which chain an item enters and leaves, and evict_run.go drives the evictions of a request.
// evict_age.go removes abandoned items from the old chain.
//
// Items that the policy does not cover are in the permanent chain, so that they are not examined again. A
// recovery, or an earlier policy, leaves them in the other chains. Eviction and Sweep then move them.

// chainFor returns the chain that the new item of an effect is put in. An item
// stays in the chain that its predecessor is in, unless a quota decides otherwise.
func (t *Table) chainFor(s *stripe, tag uint32, cur *view, e *Effect) int {
	switch policy := t.evictor.policy(); {
	case policy == EvictNone:
		return old
	case policy == EvictExpiring && e.Item.Expiry == Never:
		return permanent
	case e.keepsStub():
		return stubs
	case s.quotas != nil && s.admits(e.Key):
		return protected
	case cur != nil && t.arena.chainOf(cur.loc) != protected:
		return t.sizeClass(e.ValueLen()) + t.arena.chainOf(cur.loc)&old
	case cur != nil, s.ghosts.has(tag), !e.insert: // an imported item may have been read elsewhere
		return t.sizeClass(e.ValueLen()) + old
	}
	return t.sizeClass(e.ValueLen()) + young
}

// sizeClass returns large if a value of n bytes may go to an SSD, and otherwise 0.
func (t *Table) sizeClass(n int) int {
	if t.ssd != nil && n >= t.spill.minValue {
		return large
	}
	return 0
}

// victimChain returns the chain whose oldest page an eviction step examines, apart from quotas.
func (s *stripe) victimChain(t *Table, policy Eviction, spare bool) int {
	switch {
	case t.ssd != nil:
		return s.victimWithSSD(t, spare)
	case policy == EvictAny && s.memory.chains[permanent].live > 0: // They are left from an earlier policy.
		return permanent
	case s.memory.chains[young].live == 0:
		return old
	case s.memory.chains[old].live == 0:
		return young
	}
	return s.victim(t, 0, spare)
}

// victim returns the chain of a size class that has more than its share.
func (s *stripe) victim(t *Table, class int, spare bool) int {
	y, o := s.memory.chains[class+young].pages, s.memory.chains[class+old].pages
	share := int64(minYoungShare) // large values go to the SSD, and leave no ghosts
	if class != large {
		share = t.evictor.youngShare()
	}
	exceeds := y > 1 && int64(y)*wholeShare > int64(y+o)*share
	if (o <= 1 || exceeds) && (spare || y > 0) {
		return class + young
	}
	return class + old
}

// visit calls f for each indexed item that begins in a page. f may move or remove it.
func (s *stripe) visit(t *Table, which int, id pageID, f func(slot int, tag uint32, v *view)) {
	a := t.arena
	a.addLive(id, 1) // so that the page stays while its items are looked at
	s.memory.items(a, id, func(loc location, v *view) bool {
		_, tag := t.place(v.key)
		if slot, ok := s.slotOf(tag, loc); ok {
			f(slot, tag, v)
		}
		return true
	})
	if a.addLive(id, -1) == 0 {
		s.memory.drop(a, which, id)
	} else if id != s.memory.chains[which].head {
		s.memory.sparse.note(a, id)
	}
}

// chainForUsed returns where an item at the end of a chain goes if it was used lately.
func (s *stripe) chainForUsed(t *Table, which int, v *view) int {
	switch {
	case which == stubs:
		return stubs
	case s.admitsUsed(v.key):
		return protected
	}
	return t.sizeClass(v.value.len()) + old
}

// takeVisit reports whether an item at the end of a chain was used lately. In an old chain that takes one
// of its visits, unless the chain is aging. In a young chain it takes all, unless the old chain is still short:
// one burst of evictions could then promote a busy item and evict it.
func (s *stripe) takeVisit(a *Arena, which int, v *view, aging bool) bool {
	marks := a.marks(v.loc)
	switch {
	case *marks&visitMask == 0:
		return false
	case which&old != 0 && !aging, which == protected, which == young && 3*s.memory.chains[old].pages < s.memory.chains[young].pages:
		*marks -= visitLow
	default:
		*marks &^= visitMask
	}
	return true
}
