package store

import "weensydb/internal/storage/arena"

// Sweep buries dead items and gives memory back that has become free, going on where the
// last call stopped. It goes through n buckets, of which Buckets are a whole round, or
// stops when it has seen so many items. It returns how many it saw, and how many of them
// were dead. It does not look at items that are known to be alive.
func (t *Table) Sweep(now int64, n, items int) (seen, dead int) {
	follows := now == 0 // and its limit may be raised
	now = t.clock.advance(now)
	t.flushWhenDue(now)
	t.sessions.sweep(now)
	t.quotas.shareProtection() // the memory limit or the unevictable data may have changed
	for n <<= chunkBits; n > 0 && seen < items; n-- {
		i := t.nextChunk()
		if i%perStripe == 0 && n >= perStripe && t.stripes[i/perStripe].unused() {
			t.swept.Add(perStripe - 1)
			n -= perStripe - 1
			continue
		}
		s, d, _ := t.sweepChunk(i, t.undo.SweepTime(now))
		seen, dead = seen+s, dead+d
		if (i+1)%(1<<chunkBits) == 0 && !follows {
			t.addCASFields(&t.stripes[i/perStripe])
		}
	}
	if t.evictor.isEvictingCache() && t.arena.Shortage(0) > 0 { // the limit was lowered
		t.makeRoom(0, now)
	}
	if !t.evictor.isInterrupted(now) {
		t.arena.RepayFree()
	}
	return seen, dead
}

// nextChunk advances the sweep.
func (t *Table) nextChunk() int { return int(t.swept.Add(1) % (Buckets << chunkBits)) }

// chunkBits is how finely a sweep divides a bucket, for each chunk of which it locks the
// stripe. Ten million items, most of them in no processor's cache, are 5,000 a bucket:
// half a millisecond.
const chunkBits = 4

// perStripe is the number of chunks in a stripe.
const perStripe = bucketCount << chunkBits

// unused reports whether the stripe holds no memory, so that a sweep or a snapshot can skip it.
func (s *stripe) unused() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pages() == 0
}

// sweepPages bounds how many pages a sweep empties with a lock held.
const sweepPages = 8

// sweepChunk buries the dead items of a chunk, counted from 0, of all buckets. It returns how
// many items it read, how many of them were dead, and how many pages that freed. Pages count
// only if items were removed: a request would otherwise free its own spare pages for ever.
func (t *Table) sweepChunk(i int, now int64) (seen, dead, freed int) {
	s := &t.stripes[i/perStripe]
	s.mu.Lock()
	defer s.unlock(t)
	defer func(items, pages int) {
		if s.index.count < items {
			freed = pages - s.pages()
		}
	}(s.index.count, s.pages())
	floor := t.floor.Load()
	if s.newest < floor && t.snapshot.Load() == nil && s.memory.chains[stubs].live == 0 { // the SSD counts each stub
		s.counters.Reclaimed += uint64(s.index.count)
		s.clear(t.arena)
		t.publishIndex(s)
		return
	}
	now = t.clock.notAfterReset(now)
	if low := uint32(i%perStripe) * chunkTags; s.index.count > 0 && s.schedule.take(i%perStripe, now, floor) {
		s.between(t.arena, low, low+chunkTags, func(slot int, v *view) {
			seen++
			switch {
			case s.buryIfDead(t, slot, low, v, now, floor):
				dead++
			case v.position < floor:
				s.schedule.note(low, atOnce)
			default:
				s.schedule.note(low, v.Expiry)
			}
		})
	}
	if (i+1)%(1<<chunkBits) == 0 {
		s.tidy(t)
	}
	return
}

// buryIfDead removes an item that has expired or was flushed, unless a snapshot has no room for it.
func (s *stripe) buryIfDead(t *Table, slot int, tag uint32, v *view, now int64, floor uint64) bool {
	flushed := v.position < floor && t.saveBefore(s, tag, v)
	dead := flushed || t.clock.expires(v, now) && t.saveExpired(s, tag, v)
	if dead {
		s.counters.countReclaimed(v, now)
		s.bury(t.arena, slot, v)
	}
	return dead
}

// tidy gives back memory that the stripe does not need. Pages that are half empty are
// worth a copy although memory is not short.
func (s *stripe) tidy(t *Table) {
	for range sweepPages {
		if !s.compactKeepingOrder(t, levels/2) {
			break
		}
	}
	s.sortPermanent(t)
	s.shrink(t)
}

// clear gives back all memory of a stripe in which nothing is alive.
func (s *stripe) clear(a *Arena) {
	for i := range s.memory.chains {
		for id := s.memory.chains[i].tail; id != 0; {
			next := a.nextOf(id)
			a.giveBack(id)
			id = next
		}
	}
	for _, ids := range [][]pageID{s.index.ids, s.ghosts.ids, s.memory.spare} {
		for _, id := range ids {
			a.Give(id)
		}
	}
	s.index, s.memory, s.ghosts = index{}, stripeMemory{ssd: s.memory.ssd}, ghosts{}
}

// shrink gives back what the index does not need any more, and spare pages.
func (s *stripe) shrink(t *Table) {
	s.giveSpare(t.arena)
	n := len(s.index.pages)
	if n > 1 && s.index.count*3 < s.index.slots() {
		s.resize(t, n*2/3, arena.Moving)
	}
}

// giveSpare gives back the pages that were taken for what has not been added.
func (s *stripe) giveSpare(a *Arena) {
	for _, id := range s.memory.spare {
		a.Give(id)
	}
	s.memory.spare = s.memory.spare[:0]
}
