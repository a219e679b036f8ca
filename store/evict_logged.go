package store

import "sync"

// A Table with a log evicts by the algorithm of evict.go, with these differences:
//
//   - The victims of a page are one record of Remove effects, which takes the four steps.
//   - Items that the policy does not cover are in the permanent chain, so they are not examined again.
//     A recovery, or an earlier policy, leaves them in the others; eviction and Sweep then move them.
//   - An item is passed over while a prepared transaction holds its key, or its slot is not served.

// sortingRounds is how many rounds of the stripes a request may spend on moving items to the
// permanent or the protected chain, before it lets other requests run: about 10 ms.
const sortingRounds = 16

// An evictor is the state of one request's evictions.
type evictor struct {
	table  *Table
	now    int64
	inDebt bool
	pressure

	// Of the current round.
	removed, sorted bool // an item was removed; an item was moved to the permanent or the protected chain
	longest         int  // the most pages that a stripe has to examine

	// Of the current page.
	victims []entry
	effects []Effect
	result  Result
}

var evictors = sync.Pool{New: func() any { return new(evictor) }}

// interruptionTime is how long the pages that a waiting request has freed are not used for a debt, in ms.
const interruptionTime = 5000

// findRoomByPolicy is findRoom for a Table that logs its evictions.
func (t *Table) findRoomByPolicy(n, try int, res *Result) Status {
	a := t.arena
	a.exceed(0)
	if a.grow(n) {
		return OK
	}
	overLimit := a.inDebt() || a.shortage(0) > 0
	if overLimit && t.permanentPages() >= a.capacity() {
		a.suspendDebt()
		return NoMemory
	}
	a.resumeDebt()
	capacity := a.itemCapacity()
	if n > capacity {
		return NoMemory // without evicting everything in vain
	}
	short := a.shortage(pagesToFree(n, try, capacity))
	if short == 0 && try >= roomTries { // the system may have refused memory
		short = n
	}
	status := t.evictFor(short, res)
	if status == NoMemory {
		a.suspendDebt()
	} else if status != OK {
		t.interrupted.Store(res.Now)
	}
	return status
}

// permanentPages returns a lower bound of the pages that would be left if the policy evicted all that it covers.
func (t *Table) permanentPages() int {
	var live, evictable, index, items int64
	for i := range t.stripes {
		s := &t.stripes[i]
		s.mu.Lock()
		live += s.log.live()
		items += int64(s.index.count)
		evictable += s.log.evictable(t.eviction())
		index += int64(len(s.index.ids)+len(s.ghosts.ids)) * PageSize
		s.mu.Unlock()
	}
	// The index grows with the number of items, and the evictable ones may be as small as items can be.
	share := float64(max(0, items-evictable/minItem)) / float64(max(1, items))
	return pagesOf(live - evictable + int64(share*float64(index)))
}

// evictFor frees n pages, and as many again towards a debt. It returns OK, or NoMemory if too little
// can be evicted, or else a status after which the request is repeated or refused as if the log had
// given it, and then prepares res for that. The caller holds no lock.
func (t *Table) evictFor(n int, res *Result) Status {
	e := evictors.Get().(*evictor)
	defer evictors.Put(e)
	e.table, e.now, e.inDebt = t, res.Now, t.arena.inDebt()
	_, status := e.free(n)
	res.RecordSize, res.Inserts = e.result.RecordSize, 0
	if status == OK && e.inDebt {
		freed, _ := e.free(n) // the request has its memory, whatever comes of this
		t.arena.repay(max(0, freed))
	}
	e.table = nil
	return status
}

// free goes round the stripes until it has freed n pages.
func (e *evictor) free(n int) (freed int, status Status) {
	t := e.table
	sparing := sparingRounds + n/stripeCount
	idle := 0 // rounds without progress
	most := 0 // the most pages freed at the end of a round; moves can take some back
	e.pressure = pressure{protect: t.quotas.Load() != nil}
	for round := 0; ; round++ {
		before := freed
		e.spare, e.even = round < sparing, round <= sparing
		e.removed, e.sorted, e.longest = false, false, 0
		first := int(t.hand.Load() % stripeCount) // its own round: others move the hand too
		for i := range stripeCount {
			if freed >= n {
				return freed, OK
			}
			t.hand.Add(1)
			pages, status := e.step(&t.stripes[(first+i)%stripeCount])
			freed += pages
			if status != OK {
				return freed, status
			}
		}
		if !e.spare && freed <= before {
			e.stalls++
		}
		switch {
		case freed >= n:
			return freed, OK
		case e.sorted && round >= sparing+sortingRounds:
			e.result.RecordSize = 0 // the log has room for that, so the request only yields
			return freed, LogBusy
		case e.removed || e.sorted || freed > most:
			idle, most = 0, max(most, freed)
		case e.protect && idle >= sortingRounds:
			e.protect, idle = false, 0
		case e.longest == 0, !e.protect && idle > 2*e.longest: // an item is examined in the young chain and in the old
			return freed, NoMemory
		case !e.even:
			idle++
		}
	}
}

// step compacts or empties one page of a stripe, and returns how many pages that has freed.
func (e *evictor) step(s *stripe) (freed int, status Status) {
	t := e.table
	s.mu.Lock()
	defer s.unlock(t)
	before := s.pages() - len(s.log.spare) // a waiting request needs its spare pages again
	policy := t.eviction()
	level := evictHalf
	if e.inDebt || s.compactsFirst(e.pressure) { // a former follower may have much to compact
		level = levels - 1
	}
	compacted := s.compactKeepingOrder(t, level)
	if s.log.evictable(policy) > 0 {
		e.longest = max(e.longest, s.evictablePages(policy))
		if passed := e.even && t.undersized(s); !compacted && !passed {
			status = e.evictPage(s, policy)
		}
	}
	s.releaseEmpty(t)
	after := s.pages() - len(s.log.spare)
	return before - after, status
}

// evictablePages returns how many steps it takes to examine the pages that may have an item that a policy covers.
func (s *stripe) evictablePages(policy Eviction) int {
	n := s.log.chains[young].pages + s.log.chains[old].pages + protectedTurn*s.log.chains[protected].pages
	if policy == EvictAny {
		n += s.log.chains[permanent].pages
	}
	return n
}

// releaseEmpty gives back the pages that a stripe holds for no item.
func (s *stripe) releaseEmpty(t *Table) {
	if s.index.count == 0 && s.pages() > 0 {
		s.clear(t.arena)
		t.publishIndex(s)
	}
	s.releaseEmptyHeads(t)
}

// releaseEmptyHeads gives back the last page of each chain that has no item.
func (s *stripe) releaseEmptyHeads(t *Table) {
	for which := range s.log.chains {
		if c := s.log.chains[which]; c.head != 0 && c.live == 0 {
			s.log.seal(t.arena, which)
			s.log.drop(t.arena, which, c.head)
		}
	}
}

// evictPage examines the oldest page of a chain, and deletes the items that are not moved.
func (e *evictor) evictPage(s *stripe, policy Eviction) Status {
	t := e.table
	which := s.victim(t, 0, e.spare)
	switch {
	case policy == EvictAny && s.log.chains[permanent].live > 0: // from an earlier policy
		which = permanent
	case s.log.chains[young].live == 0:
		which = old
	case s.log.chains[old].live == 0:
		which = young
	}
	which, id := s.nextPage(t, which, e.pressure)
	if id == 0 {
		return OK
	}
	e.result.reset(t.notAfterReset(e.now))
	e.victims, e.effects = e.victims[:0], e.effects[:0]
	floor := t.floor.Load()
	status := OK
	s.visit(t, which, id, func(slot int, tag uint32, v *view) {
		switch {
		case s.buryIfDead(t, slot, tag, v, e.result.Now, floor):
			e.removed = true
		case e.passesOver(s, policy, which, v):
		case t.snapshot.Load().ready(s, tag, v):
			e.victims = append(e.victims, makeEntry(tag, v.loc))
			e.effects = append(e.effects, Effect{Kind: Remove, Key: v.key, Item: v.Item})
		default:
			status = SnapshotBusy
		}
	})
	if status != OK || len(e.victims) == 0 {
		return status
	}
	return e.deleteVictims(s, which, floor)
}

// passesOver reports whether an item at the end of a chain stays, and then moves it if there is memory.
func (e *evictor) passesOver(s *stripe, policy Eviction, which int, v *view) bool {
	t := e.table
	switch {
	case !policy.covers(v.Expiry):
		moved := s.moveIfLive(t, permanent, v)
		e.sorted = e.sorted || moved
		return true
	case e.protect && s.protects(which, v.key):
		moved := s.protect(t, v)
		e.sorted = e.sorted || moved && which != protected
		return true
	case s.holder(v.key) != nil, !t.access.Load().serves(v.key):
		s.moveIfLive(t, old, v)
		return true
	}
	return e.spare && s.takeVisit(t.arena, which, v) && s.moveIfLive(t, s.chainForUsed(t, which, v), v)
}

// deleteVictims logs the effects, and applies them.
func (e *evictor) deleteVictims(s *stripe, which int, floor uint64) Status {
	t, res := e.table, &e.result
	defer clear(e.effects) // their keys are in the arena
	room, ok := t.reserve(res, e.effects, 0)
	if !ok {
		return res.Status
	}
	position, saver, ok := t.append(res, room, floor)
	if !ok {
		e.removed = true // by a flush, and the next round buries them
		return OK
	}
	for i, victim := range e.victims {
		tag, v := victim.tag(), &s.scanned
		slot, _ := s.slotOf(tag, victim.location())
		v.decode(t.arena, victim.location())
		s.ghosts.add(tag, which, v.size())
		s.countEviction(v, res.Now)
		saver.save(t, s, tag, v)
		t.apply(s, slot, tag, v, &e.effects[i], position)
	}
	t.evictions.Add(uint64(len(e.victims)))
	e.removed = true
	return OK
}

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
	if t.eviction() != EvictExpiring {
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
