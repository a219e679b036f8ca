package store

// Eviction is S3-FIFO (Yang and others, SOSP 2023). New items are put in the young chain, which has at
// least a tenth of the memory; see evict_share.go. At its end, items that were used meanwhile move to the
// old chain and the others are evicted. Their tags are remembered for a while as ghosts, and a new item
// that has such a ghost is put in the old chain at once. At the end of the old chain, items that were used
// since they were last examined are put back at its head, and the others are evicted. So items that are
// read once, as by a scan, do not push out what is used often.
//
// The chains being logs, to evict is to empty the oldest page.

// A pressure says what an eviction step leaves alone. A request gives that up as its search goes on.
type pressure struct {
	spare   bool // items that were used lately
	even    bool // undersized stripes
	protect bool // the items that quotas protect; false without quotas
	stalls  int  // how many rounds without sparing have freed nothing
}

// chainFor returns the chain that the new item of an effect is put in. An item
// stays in the chain that its predecessor is in, unless a quota decides otherwise.
func (t *Table) chainFor(s *stripe, tag uint32, cur *view, e *Effect) int {
	switch policy := t.eviction(); {
	case policy == EvictNone && !t.evicting:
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

// victim returns the chain of a size class that has more than its share.
func (s *stripe) victim(t *Table, class int, spare bool) int {
	y, o := s.log.chains[class+young].pages, s.log.chains[class+old].pages
	share := int64(minYoungShare) // large values go to the SSD, and leave no ghosts
	if class != large {
		share = t.youngShare()
	}
	exceeds := y > 1 && int64(y)*wholeShare > int64(y+o)*share
	if (o <= 1 || exceeds) && (spare || y > 0) {
		return class + young
	}
	return class + old
}

// evict empties the oldest page of the chain that has more than its share, and
// reports whether there was one. The items that p leaves alone are moved instead.
func (s *stripe) evict(t *Table, now int64, floor uint64, p pressure) bool {
	which := s.victim(t, 0, p.spare)
	if t.ssd != nil {
		which = s.victimWithSSD(t, p.spare)
	}
	which, id := s.nextPage(t, which, p)
	if id == 0 {
		return false
	}
	// A sealed page must become empty, but large items stay while the SSD is busy, and protected ones may.
	mayProtect := p.protect || which == protected
	mayStay := mayProtect || which&large != 0
	if c := &s.log.chains[which]; id == c.head && (!mayStay || c.live == 0) {
		s.log.seal(t.arena, which)
	}
	s.visit(t, which, id, func(slot int, tag uint32, v *view) { s.judge(t, which, slot, tag, v, now, floor, p) })
	if mayProtect {
		s.releaseEmptyHeads(t)
	}
	return true
}

// visit calls f for each indexed item that begins in a page. f may move or remove it.
func (s *stripe) visit(t *Table, which int, id pageID, f func(slot int, tag uint32, v *view)) {
	a := t.arena
	a.addLive(id, 1) // so that the page stays while its items are looked at
	s.log.items(a, id, func(loc location, v *view) bool {
		_, tag := t.place(v.key)
		if slot, ok := s.slotOf(tag, loc); ok {
			f(slot, tag, v)
		}
		return true
	})
	if a.addLive(id, -1) == 0 {
		s.log.drop(a, which, id)
	} else if id != s.log.chains[which].head {
		s.log.sparse.note(a, id)
	}
}

// judge decides what becomes of an item at the end of its chain.
func (s *stripe) judge(t *Table, which, slot int, tag uint32, v *view, now int64, floor uint64, p pressure) {
	if v.position < floor || t.expires(v, now) {
		t.snapshot.Load().save(t, s, tag, v) // whether there is room or not
		s.counters.countReclaimed(v, now)
		s.bury(t.arena, slot, v)
		return
	}
	if p.protect && s.protects(which, v.key) {
		s.protect(t, v)
		return
	}
	isLarge := which != stubs && t.sizeClass(v.value.len()) == large
	waitsForSpills := which == protected && !isLarge && t.spilling() // nothing is evicted meanwhile
	if waitsForSpills && s.moveIfLive(t, old, v) {
		return
	}
	if p.spare && s.takeVisit(t.arena, which, v) {
		if s.moveIfLive(t, s.chainForUsed(t, which, v), v) {
			return
		}
	} else {
		s.ghosts.add(tag, which, v.size())
	}
	if isLarge {
		if status := s.spill(t, slot, v); status == OK || status == SSDBusy || status == NoMemory && p.spare {
			return
		}
	}
	t.evictions.Add(1)
	s.countEviction(v, now)
	t.snapshot.Load().save(t, s, tag, v)
	s.bury(t.arena, slot, v)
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
// of its visits. In a young chain it takes all, unless the old chain is still short: one burst of
// evictions could then promote a busy item and evict it.
func (s *stripe) takeVisit(a *Arena, which int, v *view) bool {
	marks := a.marks(v.loc)
	switch {
	case *marks&visitMask == 0:
		return false
	case which&old != 0, which == protected, which == young && 3*s.log.chains[old].pages < s.log.chains[young].pages:
		*marks -= visitLow
	default:
		*marks &^= visitMask
	}
	return true
}
