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
