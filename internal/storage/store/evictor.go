package store

import "sync/atomic"

// An evictor holds the eviction policy of a Table, and the state that the evictions of all requests share.
// It has no lock. Its heuristics tolerate a lost update.
//
// Invariants:
//
//   - The policy of an evicting cache is always EvictAny.
//   - youngShare is between minYoungShare and maxYoungShare, and respite is between 0 and maxRespite.
type evictor struct {
	// cache is Options.Evict. Such a Table removes its victims at once, while any other logs them first.
	cache bool

	// current is the policy, as an Eviction.
	current atomic.Uint32

	// hand counts the eviction steps. Modulo stripeCount, it is the stripe of the next one.
	hand atomic.Uint32

	// youngGrowth is by how much the young chains' share exceeds minYoungShare.
	youngGrowth atomic.Int64

	// respite is for how long the old chains do not age, where wholeShare is one turnover.
	respite atomic.Int64

	// smallStripe estimates the size, in bytes, that one stripe in four is below.
	smallStripe atomic.Int64

	// interrupted is when a request last had to wait in the middle of its evictions, in Unix milliseconds.
	interrupted atomic.Int64
}

// becomeEvictingCache is called before the Table is used.
func (e *evictor) becomeEvictingCache() {
	e.setPolicy(EvictAny)
	e.cache = true
}

func (e *evictor) isEvictingCache() bool { return e.cache }

func (e *evictor) policy() Eviction { return Eviction(e.current.Load()) }

// setPolicy reports whether the policy has changed.
func (e *evictor) setPolicy(p Eviction) bool {
	return !e.cache && Eviction(e.current.Swap(uint32(p))) != p
}

// evicts reports whether the Table evicts at all.
func (e *evictor) evicts() bool { return e.policy() != EvictNone }

// logs reports whether the Table evicts, and logs its victims as deletes.
func (e *evictor) logs() bool { return !e.cache && e.evicts() }

// firstStripe returns the stripe at which a round begins.
func (e *evictor) firstStripe() int { return int(e.hand.Load() % stripeCount) }

func (e *evictor) advanceHand() { e.hand.Add(1) }

// interruptionTime is how long a waiting request may take to claim the pages that it has freed, in milliseconds.
const interruptionTime = 5000

func (e *evictor) noteInterruption(now int64) { e.interrupted.Store(now) }

// isInterrupted reports whether a waiting request may still come back for the pages that it has freed.
func (e *evictor) isInterrupted(now int64) bool {
	since := now - e.interrupted.Load()
	return max(since, -since) <= interruptionTime
}
