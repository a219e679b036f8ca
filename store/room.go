package store

import "math"

// reclaimPause is how long a full Table that does not evict waits after it has
// found too few dead items, in ms: refused requests must not make it look all
// the time.
const reclaimPause = 1000

// reclaimBudget returns how many live items a request that lacks n pages may read
// in search of dead ones: about 2 ms of work, plus 0.1 ms per page.
func reclaimBudget(n int) int { return (16 + n) << 10 }

// roomStep bounds how many pages one request gives back beyond those that it
// needs, after the limit was lowered.
const roomStep = 64

// roomTries and evictTries bound how often a request makes room and finds it taken by others. In a
// cache, only a system that is out of memory reaches the bound.
const roomTries, evictTries = 8, 256

// findRoom makes room for a request that has failed try times before, and now lacks n pages. It returns
// the claim for its next attempt and OK, or else the status of the request. The caller holds no lock.
func (t *Table) findRoom(n, try int, res *Result) (claim, Status) {
	if n == overQuota {
		return adding, NoMemory
	}
	if t.evicting {
		switch how, ok := t.findRoomInCache(n, try, res.Now); {
		case !ok:
			return adding, NoMemory
		case how == deferred:
			return adding, SSDBusy
		default:
			return how, OK
		}
	}
	if t.eviction() != EvictNone && try < evictTries {
		if status := t.findRoomByPolicy(n, try, res); status != NoMemory {
			return adding, status
		}
	}
	if try < roomTries && t.makeRoomWithin(n, res.Now, reclaimBudget(n)) {
		return adding, OK
	}
	return adding, NoMemory
}

// pagesToFree returns how many pages to evict for. Other writers take what a request frees, so it
// frees more with each attempt.
func pagesToFree(n, try, capacity int) int {
	if try <= 1 {
		return n
	}
	return min(n*try, n+capacity/16, capacity)
}

// findRoomInCache is findRoom for a cache. It returns false if the request must be refused.
func (t *Table) findRoomInCache(n, try int, now int64) (claim, bool) {
	capacity := t.arena.capacity()
	if n > capacity || try >= evictTries {
		return adding, false // without emptying the cache in vain
	}
	n = pagesToFree(n, try, capacity)
	if try >= roomTries && t.arena.shortage(n) == 0 { // the system may have refused memory
		t.makeRoomByEviction(n, now)
	}
	made := t.makeRoom(n, now)
	if t.blocked() && t.arena.shortage(n) > 0 {
		// While a large request waited, small ones would take what it has freed.
		if n > roomStep && t.arena.shortage(0) == 0 && t.arena.supply(n) {
			return promised, true
		}
		return deferred, true
	}
	if made && t.arena.shortage(0) > roomStep && t.arena.supply(n) {
		// The limit was lowered. The request has freed more than it takes; the sweeper does the rest.
		return promised, true
	}
	return adding, made || try < roomTries
}

// makeRoom makes n pages free, if it can, and reports whether it is worth trying
// to take them. The caller holds no lock.
func (t *Table) makeRoom(n int, now int64) bool { return t.makeRoomWithin(n, now, math.MaxInt) }

// makeRoomWithin is makeRoom for a request that can be refused; see reclaim for the budget.
func (t *Table) makeRoomWithin(n int, now int64, budget int) bool {
	if t.arena.grow(n) {
		return true
	}
	n = min(t.arena.shortage(n), n+roomStep)
	if n == 0 {
		return true // others have made room
	}
	if t.evicting {
		return t.makeRoomByEviction(n, now)
	}
	// The emptiest pages of all stripes go first: they cost the least.
	freed := 0
	for level := range levels {
		for i := range stripeCount {
			if t.sparse[i].Load()&(1<<(level+1)-1) == 0 {
				continue
			}
			if freed += t.compactIn(&t.stripes[i], n-freed, level); freed >= n {
				return true
			}
		}
	}
	return freed > 0 || t.reclaim(n, now, budget)
}

// canMakeRoom reports whether eviction or compaction has something to free.
func (t *Table) canMakeRoom() bool {
	for i := range t.sparse {
		if t.sparse[i].Load() != 0 {
			return true
		}
	}
	return t.evicts()
}

// compactIn gives back up to n pages of a stripe that are at most level
// sixteenths full, and returns how many.
func (t *Table) compactIn(s *stripe, n, level int) (freed int) {
	s.mu.Lock()
	defer s.unlock(t)
	before := s.pages()
	for vain := 0; freed < n && vain < maxVain && s.compact(t, level); vain++ {
		if now := before - s.pages(); now > freed {
			freed, vain = now, 0
		}
	}
	return freed
}

// maxVain is how many pages may be emptied without one that is free in the end:
// each frees an eighth at least, but the page that takes what was in them can be
// as empty as they were, when large items leave their parts behind.
const maxVain = 16

// evictHalf is how empty a page must be for a cache to copy what is left rather
// than to evict: half.
const evictHalf = levels / 2

// makeRoomByEviction goes round the stripes until n pages are free, or the cache is empty. Items
// that were used lately are spared only in the first rounds: in a cache whose items have all been
// used, it could otherwise take several passes over the whole memory to find a victim.
func (t *Table) makeRoomByEviction(n int, now int64) bool {
	freed := 0
	for range sparingRounds*stripeCount + n {
		if freed += t.evictIn(&t.stripes[t.hand.Add(1)%stripeCount], now); freed >= n || t.blocked() {
			return true
		}
	}
	if t.quotas.Load() != nil {
		freed += t.evictUnprotected(n-freed, now)
		if freed >= n || t.blocked() {
			return true
		}
	}
	for round, found := 0, true; found; round++ {
		even := round == 0 && !t.spilling() // the undersized stripes have had no rounds of sparing
		found = even
		first := int(t.hand.Load() % stripeCount) // its own round: others move the hand too
		for i := range stripeCount {
			pages := t.forceOut(&t.stripes[(first+i)%stripeCount], now, pressure{even: even})
			t.hand.Add(1)
			if freed, found = freed+pages, found || pages > 0; freed >= n || t.blocked() {
				return true
			}
		}
	}
	return freed > 0 || t.spilling()
}

// sparingRounds is how often eviction visits each stripe before it stops sparing items.
const sparingRounds = 5

// evictIn gives back a page of a stripe, or tries to, and returns how many it
// gave.
func (t *Table) evictIn(s *stripe, now int64) (freed int) {
	s.mu.Lock()
	defer s.unlock(t)
	before := s.pages()
	compacted := !s.spillsNext(t) && s.compactKeepingOrder(t, evictHalf)
	if !compacted && (t.spilling() || !t.undersized(s)) {
		s.evict(t, t.notAfterReset(now), t.floor.Load(), pressure{spare: true, protect: s.quotas != nil})
	}
	return before - s.pages()
}

// forceOut is evictIn without sparing. If p leaves nothing alone and there is no
// SSD, it returns 0 only if the stripe holds no memory.
func (t *Table) forceOut(s *stripe, now int64, p pressure) (freed int) {
	s.mu.Lock()
	defer s.unlock(t)
	if p.even && t.undersized(s) {
		return 0
	}
	before := s.pages()
	compacted := s.compactsFirst(p) && s.compact(t, levels-1)
	if !compacted && !s.evict(t, t.notAfterReset(now), t.floor.Load(), p) && s.index.count == 0 {
		s.clear(t.arena)
		t.publishIndex(s)
	}
	return before - s.pages()
}

// reclaim continues the sweep until n pages are free, it has read budget live items, or it has
// completed a round. It reports whether it freed any page.
func (t *Table) reclaim(n int, now int64, budget int) bool {
	if last := t.reclaimed.Load(); max(now-last, last-now) < reclaimPause && last != 0 {
		return false
	}
	freed, used, floor := 0, t.arena.Used(), t.floor.Load()
	for range Buckets << chunkBits {
		i := t.nextChunk()
		seen, dead, pages := t.sweepChunk(i, now)
		if freed += pages; dead > 0 {
			freed += t.compactIn(&t.stripes[i/perStripe], n-freed, levels-1)
		}
		if budget -= seen - dead; freed >= n || budget <= 0 {
			return freed > 0
		}
	}
	if t.reclaimed.Store(now); t.floor.Load() != floor {
		t.reclaimed.Store(0) // a flush came during the round
	}
	return freed > 0 || t.arena.Used() < used
}

// pages returns how many pages the stripe holds.
func (s *stripe) pages() int {
	n := len(s.index.ids) + len(s.ghosts.ids) + len(s.log.spare)
	for i := range s.log.chains {
		n += s.log.chains[i].pages
	}
	return n
}
