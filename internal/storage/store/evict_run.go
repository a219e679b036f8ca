package store

import "sync"

// An evictionRun frees memory for one request, in a cache or in a Table with a log. It works in rounds. A round
// takes one step in each stripe, and a step compacts one page or examines the oldest page of a chain, under the
// stripe's lock. The longer a run takes, the fewer items it leaves alone:
//
//  1. For sparingRounds, it spares the items that were used lately, and passes over undersized stripes. If all
//     items have been used, sparing could otherwise take several passes over the whole memory.
//  2. It then evicts used items too, but not those that a quota protects.
//  3. After sortingRounds that free nothing, it also evicts protected items.
//
// It never evicts an item that the policy does not cover, that a prepared transaction holds, or whose slot the
// shard does not serve.
type evictionRun struct {
	table  *Table
	now    int64
	inDebt bool
	pressure

	// These describe the current round.
	removed bool // An item was evicted, reclaimed, flushed or spilled to the SSD.
	ssdBusy bool // An item stayed because the SSD was busy.
	sorted  bool // An item was moved to the permanent or the protected chain.
	longest int  // longest is the most steps that a stripe needs to examine all of its pages.

	// These describe the current page. A Table with a log collects the victims before it removes them.
	aging             bool  // The page is examined because of its age.
	examined, evicted int64 // bytes
	victims           []entry
	effects           []Effect
	result            Result
}

// A pressure says which items an eviction step leaves alone.
type pressure struct {
	spare   bool // Items that were used lately stay.
	even    bool // Undersized stripes keep their items.
	protect bool // Items that a quota protects stay. It is false without quotas.
	stalls  int  // stalls counts the rounds without sparing that have freed nothing.
}

const (
	sparingRounds = 5
	sortingRounds = 16 // They take about 10 ms.
)

var evictionRuns = sync.Pool{New: func() any { return new(evictionRun) }}

// evict frees n pages, and as many again towards a debt. It returns NoMemory if too little can be evicted, and
// OK also if it stops early because t.blocked. With a log, it may instead return a status that the log could have
// given to the request, and then sets res.RecordSize for it. The caller holds no lock.
func (t *Table) evict(n int, now int64, res *Result) (freed int, _ Status) {
	r := evictionRuns.Get().(*evictionRun)
	defer evictionRuns.Put(r)
	r.table, r.now = t, now
	r.inDebt = t.evictor.logs() && t.arena.InDebt()
	freed, status := r.free(n)
	if res != nil {
		res.RecordSize, res.Inserts = r.result.RecordSize, 0
	}
	if status == OK && r.inDebt {
		repaid, _ := r.free(n) // The request has its memory, whatever comes of this.
		t.arena.Repay(max(0, repaid))
	}
	r.table = nil
	return freed, status
}

// free runs rounds until it has freed n pages, or must wait for the SSD.
func (r *evictionRun) free(n int) (freed int, status Status) {
	t := r.table
	sparing := sparingRounds + n/stripeCount
	idle := 0 // idle counts the rounds without any progress.
	most := 0 // Moves can take pages back, so only a new maximum of freed is progress.
	r.pressure = pressure{protect: t.quotas.enabled()}
	for round := 0; ; round++ {
		before := freed
		r.spare, r.even = round < sparing, round <= sparing
		r.removed, r.ssdBusy, r.sorted, r.longest = false, false, false, 0
		first := t.evictor.firstStripe() // Other requests move the hand too, but this round must reach every stripe.
		for i := 0; i < stripeCount && freed < n; i++ {
			t.evictor.advanceHand()
			pages, status := r.step(&t.stripes[(first+i)%stripeCount])
			freed += pages
			if status != OK || t.blocked() {
				return freed, status
			}
		}
		if !r.spare && freed <= before {
			r.stalls++
		}
		sortsTooLong := r.sorted && round >= sparing+sortingRounds
		// An item may be examined in the young chain and in the old, but further rounds cannot hasten the SSD.
		exhausted := !r.protect && (idle > 2*r.longest || r.ssdBusy && !r.even)
		switch {
		case freed >= n:
			return freed, OK
		case sortsTooLong && t.evictor.logs():
			r.result.RecordSize = 0 // The log has room for that, so the request only yields to others.
			return freed, LogBusy
		case r.protect && r.stalls >= sortingRounds && t.evictor.isEvictingCache(): // A request to a cache cannot yield.
			r.protect, idle = false, 0
		case r.removed || r.sorted || freed > most:
			idle, most = 0, max(most, freed)
		case r.protect && idle >= sortingRounds:
			r.protect, idle = false, 0
		case (r.longest == 0 || exhausted) && !r.keepsEmptyPages():
			return freed, NoMemory
		case !r.even:
			idle++
		}
	}
}

// step compacts or examines one page of a stripe, and returns how many pages that has freed.
func (r *evictionRun) step(s *stripe) (freed int, status Status) {
	t := r.table
	s.mu.Lock()
	defer s.unlock(t)
	before := s.pages() - len(s.memory.spare) // A waiting request needs its spare pages again.
	policy := t.evictor.policy()
	level := evictHalf
	if r.inDebt || s.compactsFirst(r.pressure) { // A former follower may have much to compact.
		level = levels - 1
	}
	compacted := !s.spillsNext(t) && s.compactKeepingOrder(t, level)
	if s.memory.evictable(policy) > 0 {
		r.longest = max(r.longest, s.stepsToExamine(policy))
		passed := r.even && !t.spilling() && t.evictor.undersized(s.memory.queued())
		if !compacted && !passed {
			status = r.examinePage(s, policy)
		}
	}
	if !r.keepsEmptyPages() {
		s.releaseEmpty(t)
	}
	after := s.pages() - len(s.memory.spare)
	return before - after, status
}

// keepsEmptyPages reports whether this round leaves the pages without items to a later one. In a cache, they leave
// room for a restart, whose new hash packs the items differently.
func (r *evictionRun) keepsEmptyPages() bool {
	return r.table.evictor.isEvictingCache() && r.spare && !r.protect
}

// evictHalf is the level up to which a step compacts a page instead of evicting: half full.
const evictHalf = levels / 2

// stepsToExamine returns how many steps it takes to examine all pages that may have an item that policy covers.
func (s *stripe) stepsToExamine(policy Eviction) (steps int) {
	for which := range s.memory.chains {
		pages := s.memory.chains[which].pages
		if which == protected {
			steps += protectedTurn * pages
		} else if which != permanent || policy == EvictAny {
			steps += pages
		}
	}
	return steps
}

// examinePage empties the oldest page of a chain. Each of its items is reclaimed, kept or evicted.
func (r *evictionRun) examinePage(s *stripe, policy Eviction) (status Status) {
	t := r.table
	which := s.victimChain(t, policy, r.spare)
	r.aging = (which == young || which == old) && r.spare && s.isAging()
	if r.aging {
		which = old
	}
	which, id := s.nextPage(t, which, r.pressure)
	if id == 0 {
		return OK
	}
	now, floor := t.clock.notAfterReset(r.now), t.floor.Load()
	r.result.reset(now)
	r.examined, r.evicted, r.victims, r.effects = 0, 0, r.victims[:0], r.effects[:0]
	s.visit(t, which, id, func(slot int, tag uint32, v *view) {
		r.examined += int64(v.size())
		dead := v.position < floor || t.clock.expires(v, now)
		switch {
		case dead && s.buryIfDead(t, slot, tag, v, now, floor):
			r.removed = true
		case dead && t.evictor.isEvictingCache():
			// A cache cannot wait for a snapshot, which therefore gets the item even if it has no room.
			t.snapshot.Load().save(t, s, tag, v)
			s.counters.countReclaimed(v, now)
			s.bury(t.arena, slot, v)
			r.removed = true
		case r.tryKeep(s, policy, which, v):
		case t.ssd != nil && r.trySpill(s, which, slot, v):
		case t.evictor.isEvictingCache():
			r.remove(s, which, slot, tag, v, t.snapshot.Load())
		case t.snapshot.Load().ready(s, tag, v):
			r.victims = append(r.victims, makeEntry(tag, v.loc))
			r.effects = append(r.effects, Effect{Kind: Remove, Key: v.key, Item: v.Item})
		default:
			status = SnapshotBusy
		}
	})
	if status == OK && len(r.victims) > 0 {
		status = r.logVictims(s, which, floor)
	}
	if which == young || which == old {
		s.age(t, which, r.examined, r.evicted)
	}
	return status
}

// tryKeep reports whether an item at the end of a chain stays in memory. If so, it moves the item to the head of
// its new chain, unless there is no memory for that.
func (r *evictionRun) tryKeep(s *stripe, policy Eviction, which int, v *view) bool {
	t := r.table
	switch {
	case !policy.covers(v.Expiry):
		moved := s.moveIfLive(t, permanent, v)
		r.sorted = r.sorted || moved
		return true
	case r.protect && s.protects(which, v.key):
		moved := s.protect(t, v)
		r.sorted = r.sorted || moved && which != protected
		return true
	case s.holder(v.key) != nil, !t.access.Load().evicts(v.key):
		s.moveIfLive(t, old, v)
		return true
	}
	// Nothing is evicted while large values can be spilled instead.
	awaitsSpills := which == protected && t.sizeClass(v.value.len()) != large && t.spilling()
	if awaitsSpills && s.moveIfLive(t, old, v) {
		return true
	}
	spared := r.spare && s.takeVisit(t.arena, which, v, r.aging && which == old)
	return spared && s.moveIfLive(t, s.chainForUsed(t, which, v), v)
}

// trySpill reports whether the value of v has gone to the SSD, or stays in memory until it can.
func (r *evictionRun) trySpill(s *stripe, which, slot int, v *view) bool {
	if which == stubs || r.table.sizeClass(v.value.len()) != large {
		return false
	}
	status := s.spill(r.table, slot, v)
	r.removed = r.removed || status == OK
	r.ssdBusy = r.ssdBusy || status == SSDBusy
	return status == OK || status == SSDBusy || status == NoMemory && r.spare
}

// logVictims appends the deletes of the page's victims as one record, and then removes them.
func (r *evictionRun) logVictims(s *stripe, which int, floor uint64) Status {
	t, res := r.table, &r.result
	defer clear(r.effects) // Their keys point into the arena.
	room, ok := t.reserve(res, r.effects, 0)
	if !ok {
		return res.Status
	}
	position, saver, ok := t.append(res, room, floor)
	if !ok {
		r.removed = true // A flush has removed them, and the next round reclaims their memory.
		return OK
	}
	s.newest = max(s.newest, position)
	for _, victim := range r.victims {
		slot, _ := s.slotOf(victim.tag(), victim.location())
		s.scanned.decode(t.arena, victim.location())
		t.noteWrite(position, s.scanned.key, &s.scanned)
		r.remove(s, which, slot, victim.tag(), &s.scanned, saver)
	}
	return OK
}

// remove evicts an item, and leaves its ghost. saver is the snapshot in progress, or nil.
func (r *evictionRun) remove(s *stripe, which, slot int, tag uint32, v *view, saver *snapshot) {
	t := r.table
	s.ghosts.add(tag, which, v.size())
	s.countEviction(v, r.result.Now)
	r.evicted += int64(v.size())
	saver.save(t, s, tag, v)
	s.bury(t.arena, slot, v)
	r.removed = true
}

// releaseEmpty gives back the pages that a stripe holds for no item.
func (s *stripe) releaseEmpty(t *Table) {
	if s.index.count == 0 && s.pages() > 0 {
		s.clear(t.arena)
		t.publishIndex(s)
	}
	for which := range s.memory.chains {
		c := &s.memory.chains[which]
		if head := c.head; head != 0 && c.live == 0 {
			s.memory.seal(t.arena, which)
			s.memory.drop(t.arena, which, head)
		}
	}
}
