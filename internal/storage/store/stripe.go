package store

import (
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/storage/arena"
)

// A stripe holds the items of one partition of the keys.
type stripe struct {
	number int

	// A hit writes only to mu and to the first of the counters, which then move between CPUs as one cache line.
	mu       lockcheck.Mutex // mu guards the remaining fields.
	counters Counters
	newest   uint64 // newest is the position of the newest change of any of its keys.

	lastAccount *account // lastAccount matched the previous key. Consecutive keys usually share one.
	steps       uint     // steps counts the eviction steps that could have chosen the protected chain.
	agingDue    int64    // agingDue is how many bytes of the old chain aging has yet to examine.
	evictions   uint64
	evicted     eviction
	ghosts      ghosts

	index    index
	released uint64               // released is a position that every hit reflects, even of an older item.
	holders  map[string]*Prepared // holders maps held keys to their transactions, and is nil if there are none.
	quotas   *quotaSet            // quotas is the set that counts its items, or nil.
	order    *order               // order is that of the Table.
	schedule schedule
	memory   stripeMemory

	scanned    view     // scanned lets scans and replays decode items without an allocation.
	largeBytes int64    // largeBytes is its part of spillState.largeBytes.
	parts      [][]byte // parts is a buffer of spill.
	_          [64]byte // The padding keeps the lock of the next stripe in another cache line.
}

// unlock unlocks the stripe, and tells those who make room what it has to offer.
func (s *stripe) unlock(t *Table) {
	if some := s.memory.sparse.some; t.sparse[s.number].Load() != some {
		t.sparse[s.number].Store(some)
	}
	if t.ssd != nil {
		s.reportLarge(t)
	}
	s.mu.Unlock()
}

// find looks for the item of key and decodes it into v. slot is where it is in
// the index. If there is no such item, v may hold another.
func (s *stripe) find(a *Arena, key []byte, tag uint32, v *view) (slot int, ok bool) {
	if s.index.count == 0 {
		return 0, false
	}
	for slot = s.index.home(tag); ; slot++ {
		e := s.index.get(slot)
		if e == 0 || e.tag() > tag {
			return slot, false
		}
		if e.tag() != tag {
			continue
		}
		if v.decode(a, e.location()); string(v.key) == string(key) {
			return slot, true
		}
	}
}

// slotOf returns the slot of the item at loc, or false if that is not where the
// item of its key is: then it is dead.
func (s *stripe) slotOf(tag uint32, loc location) (slot int, ok bool) {
	want := makeEntry(tag, loc)
	for slot = s.index.home(tag); ; slot++ {
		e := s.index.get(slot)
		if e == want {
			return slot, true
		}
		if e == 0 || e.tag() > tag {
			return 0, false
		}
	}
}

// reservePages takes the pages that a new item needs, and those for a larger index if
// the item is an insertion. It returns 0, or how many pages it could not get.
func (s *stripe) reservePages(t *Table, which, head, value int, insert bool, c arena.Claim) (short int) {
	a := t.arena
	need := s.memory.chains[which].pagesFor(head, value) - len(s.memory.spare)
	if need > 0 {
		var ok bool
		if s.memory.spare, ok = a.Take(s.memory.spare, need, c); !ok {
			return need
		}
	}
	for insert && s.index.full() {
		if n := s.index.larger(); !s.resize(t, n, c) {
			return n
		}
	}
	return 0
}

// resize moves the index to n pages and reports whether it could get them.
func (s *stripe) resize(t *Table, n int, c arena.Claim) bool {
	ids, ok := t.arena.Take(make([]pageID, 0, n), n, c)
	if !ok {
		return false
	}
	unused, ok := s.index.rebuild(t.arena, ids)
	t.publishIndex(s)
	for _, id := range unused {
		t.arena.Give(id)
	}
	s.resizeGhosts(t)
	return ok
}

// replace makes the item at loc the successor of v, which is in a slot. It inherits the visits.
func (s *stripe) replace(a *Arena, slot int, tag uint32, v *view, loc location) {
	inheritVisits(a, loc, v.loc)
	s.count(a, v, loc)
	s.index.set(slot, makeEntry(tag, loc))
	s.memory.kill(a, v.loc, v.size())
}

// bury takes the item in a slot for dead. That is no effect: an item that has
// expired, or was flushed, is dead for whoever looks.
func (s *stripe) bury(a *Arena, slot int, v *view) {
	s.count(a, v, 0)
	s.order.remove(v.key, s.newest)
	s.index.remove(slot)
	s.memory.kill(a, v.loc, v.size())
}
