package store

import (
	"math"

	"weensydb/internal/storage/arena"
)

// roomStep bounds how many pages one request gives back beyond those that it
// needs, after the limit was lowered.
const roomStep = 64

// roomTries and evictTries bound how often a request makes room and finds it taken by others. In a
// cache, only a system that is out of memory reaches the bound.
const roomTries, evictTries = 8, 256

// findRoom makes room for a request that has failed try times before, and now lacks n pages. It returns
// the claim for its next attempt and OK, or else the status of the request. The caller holds no stripe.
func (t *Table) findRoom(n, try int, res *Result) (arena.Claim, Status) {
	if n == overQuota {
		if try < evictTries && t.reclaimQuota(res.exceeded.account, res.exceeded.charge, res.Now) {
			return arena.Adding, OK
		}
		return arena.Adding, NoMemory
	}
	if t.evictor.isEvictingCache() {
		return t.findRoomInCache(n, try, res.Now)
	}
	if t.evictor.logs() && try < evictTries {
		if status := t.findRoomByPolicy(n, try, res); status != NoMemory {
			return arena.Adding, status
		}
	}
	if try < roomTries && t.makeRoomWithin(n, res.Now, reclaimBudget(n)) {
		return arena.Adding, OK
	}
	return arena.Adding, NoMemory
}

// pagesToFree returns how many pages to evict for. Other writers take what a request frees, so it
// frees more with each attempt.
func pagesToFree(n, try, capacity int) int {
	if try <= 1 {
		return n
	}
	return min(n*try, n+capacity/16, capacity)
}

// findRoomInCache is findRoom for a cache.
func (t *Table) findRoomInCache(n, try int, now int64) (arena.Claim, Status) {
	capacity := t.arena.Capacity()
	if n > capacity || try >= evictTries {
		return arena.Adding, NoMemory // Emptying the cache would be in vain.
	}
	n = pagesToFree(n, try, capacity)
	if try >= roomTries && t.arena.Shortage(n) == 0 { // The system may have refused memory.
		t.evict(n, now, nil)
	}
	made := t.makeRoom(n, now)
	awaitsSSD := t.blocked() && t.arena.Shortage(n) > 0
	switch {
	case awaitsSSD && n > roomStep && t.arena.Shortage(0) == 0 && t.arena.Supply(n):
		return arena.Promised, OK // While a large request waited, small ones would take what it has freed.
	case awaitsSSD:
		return arena.Adding, SSDBusy
	case made && t.arena.Shortage(0) > roomStep && t.arena.Supply(n):
		return arena.Promised, OK // The limit was lowered. The request has freed its share, and the sweeper does the rest.
	case made || try < roomTries:
		return arena.Adding, OK
	}
	return arena.Adding, NoMemory
}

// findRoomByPolicy is findRoom for a Table that logs its evictions.
func (t *Table) findRoomByPolicy(n, try int, res *Result) Status {
	a := t.arena
	a.Exceed(0) // Eviction moves items, so it needs the reserve even above the limit.
	if a.Grow(n) {
		return OK
	}
	overLimit := a.InDebt() || a.Shortage(0) > 0
	if overLimit && t.permanentPages() >= a.Capacity() {
		a.SuspendDebt()
		return NoMemory
	}
	a.ResumeDebt()
	capacity := a.ItemCapacity()
	if n > capacity {
		return NoMemory // without evicting everything in vain
	}
	short := a.Shortage(pagesToFree(n, try, capacity))
	if short == 0 && try >= roomTries { // the system may have refused memory
		short = n
	}
	_, status := t.evict(short, res.Now, res)
	if status == NoMemory {
		a.SuspendDebt()
	} else if status != OK {
		t.evictor.noteInterruption(res.Now)
	}
	return status
}

// permanentPages returns a lower bound of the pages that would be left if the policy evicted all that it covers.
func (t *Table) permanentPages() int {
	var live, evictable, index, items int64
	for i := range t.stripes {
		s := &t.stripes[i]
		s.mu.Lock()
		live += s.memory.live()
		items += int64(s.index.count)
		evictable += s.memory.evictable(t.evictor.policy())
		index += int64(len(s.index.ids)+len(s.ghosts.ids)) * PageSize
		s.mu.Unlock()
	}
	// The index grows with the number of items, and the evictable ones may be as small as items can be.
	share := float64(max(0, items-evictable/minItem)) / float64(max(1, items))
	return arena.PagesOf(live - evictable + int64(share*float64(index)))
}

// makeRoom makes n pages free, if it can, and reports whether it is worth trying
// to take them. The caller holds no lock.
func (t *Table) makeRoom(n int, now int64) bool { return t.makeRoomWithin(n, now, math.MaxInt) }

// makeRoomWithin is makeRoom for a request that can be refused; see reclaim for the budget.
func (t *Table) makeRoomWithin(n int, now int64, budget int) bool {
	if t.arena.Grow(n) {
		return true
	}
	n = min(t.arena.Shortage(n), n+roomStep)
	if n == 0 {
		return true // others have made room
	}
	if t.evictor.isEvictingCache() {
		freed, status := t.evict(n, now, nil)
		return status == OK || freed > 0 || t.spilling()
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
	return t.evictor.evicts()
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

// pages returns how many pages the stripe holds.
func (s *stripe) pages() int {
	n := len(s.index.ids) + len(s.ghosts.ids) + len(s.memory.spare)
	for i := range s.memory.chains {
		n += s.memory.chains[i].pages
	}
	return n
}
