package store

// reclaimPause is how long a full Table that does not evict waits after it has
// found too few dead items, in ms: refused requests must not make it look all
// the time.
const reclaimPause = 1000

// reclaimBudget returns how many live items a request that lacks n pages may read
// in search of dead ones: about 2 ms of work, plus 0.1 ms per page.
func reclaimBudget(n int) int { return (16 + n) << 10 }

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

// A search for a quota's expired items gives up after it has read maxWasted items in stripes that had none of them,
// or maxSearched items in all. After a failure, the quota pauses its searches for one millisecond per itemsPerPause
// items that were read, which is several times as long as it takes to read them.
const (
	maxWasted     = 1 << 17
	maxSearched   = 1 << 20
	itemsPerPause = 1000
)

// reclaimQuota removes expired items until an account accepts a charge, and reports whether it does. Items count
// against their quota until they are removed. The search reads the due chunks of the stripes in which the account
// has items with an expiry time. The caller holds no lock.
func (t *Table) reclaimQuota(a *account, c charge, now int64) bool {
	pause := a.nextSweep.Load() - now
	paused := pause > 0 && pause <= reclaimPause // A longer one is from before a reset of the clock.
	afterExpiry := charge{bytes: c.bytes - a.items().expiring.Load(), data: c.data}
	if paused || t.evictor.evicts() || a.refuses(afterExpiry) { // Evictable items do not count against a quota.
		return !a.refuses(c)
	}
	wasted, searched := 0, 0
	first := int(a.hand.Load())
	for i := 0; i < stripeCount && wasted < maxWasted && searched < maxSearched; i++ {
		s := &t.stripes[(first+i)%stripeCount]
		count := &a.items().expiringIn[s.number]
		before := count.Load()
		if before == 0 {
			continue
		}
		s.mu.Lock()
		chunks := s.schedule.dueChunks(now)
		s.mu.Unlock()
		read := 0
		for _, chunk := range chunks {
			seen, _, _ := t.sweepChunk(s.number*perStripe+chunk, now)
			read += seen
			if !a.refuses(c) {
				a.hand.Store(uint32(s.number))
				return true
			}
		}
		searched += read
		if read > 0 && count.Load() >= before {
			wasted += read
			a.hand.Store(uint32(s.number + 1))
		}
	}
	a.nextSweep.Store(now + int64(min(searched/itemsPerPause, reclaimPause)))
	return !a.refuses(c)
}
