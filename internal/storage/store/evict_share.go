package store

import "cmp"

// The young chains' share of the memory adapts as in ARC (Megiddo and Modha, FAST 2003). A miss of an
// item that has a ghost shows that its chain was too short, and moves the boundary. A miss weighs more if
// the ghosts of its chain are rare, so the share follows how likely the victims of each chain are to be
// wanted. All stripes have the same share, because one stripe sees too few misses.

// Shares are fractions of wholeShare.
const (
	wholeShare    = 1 << 40
	minYoungShare = wholeShare / 10
	maxYoungShare = wholeShare - minYoungShare
)

// missWeights is by how many times its size a missed item moves the boundary at least. The young chain
// grows only if its victims are wanted far more often than old ones, because a short one resists scans.
var missWeights = [...]float64{young: 2, old: -8}

// One miss in n adapts the share, where n grows with the items of a stripe up to maxSampling.
const itemsPerSampling, maxSampling = 128, 32

// youngShare returns the part of a stripe's pages that is for the young chain.
func (e *evictor) youngShare() int64 { return minYoungShare + e.youngGrowth.Load() }

// shiftShare adds a fraction of the memory, which may be negative, to the young chains' share.
func (e *evictor) shiftShare(fraction float64) {
	share := min(max(e.youngShare()+int64(fraction*wholeShare), minYoungShare), maxYoungShare)
	e.youngGrowth.Store(share - minYoungShare)
}

// noteMiss adapts the share to a request that has not found its item.
func (s *stripe) noteMiss(t *Table, tag uint32) {
	// Looking up a ghost misses the CPU's cache, so a large stripe takes a sample of adjacent ones.
	sampling := min(1+s.index.count/itemsPerSampling, maxSampling)
	if int(tag%ghostsPerPage)*sampling >= ghostsPerPage {
		return
	}
	g, first := s.ghosts.miss(tag)
	if !first {
		return
	}
	which, size := g.chain(), g.size()
	own, other := s.ghosts.unmissed[which]+size, s.ghosts.unmissed[which^old]
	rarity := float64(max(own, other)) / float64(own)
	weight := min(rarity*s.memoryFraction(size)*float64(sampling), 1)
	t.evictor.shiftShare(missWeights[which] * weight)
	if which == old {
		t.evictor.addRespite(respitePerMiss * weight)
	}
}

// memoryFraction estimates which part of all items that are in line for eviction size bytes are.
func (s *stripe) memoryFraction(size int64) float64 {
	return float64(size) / float64(stripeCount*max(s.memory.queued(), size))
}

// queued returns the bytes of the items that are in line for eviction.
func (l *stripeMemory) queued() int64 {
	return l.live() - l.chains[permanent].live - l.chains[protected].live
}

// undersized reports whether eviction passes over a stripe of size bytes, as one of the smallest quarter.
// Items arrive in random stripes and leave them in turn, so their sizes would otherwise drift apart without
// bound, and a small stripe would evict even its newest items. An average would not serve as the
// threshold, because a few large items can put most stripes below it.
func (e *evictor) undersized(size int64) bool {
	threshold := cmp.Or(e.smallStripe.Load(), size)
	step := threshold/1024 + 1
	if size < threshold {
		step *= -3 // so the threshold settles where one stripe in four is below it
	}
	e.smallStripe.Store(max(threshold+step, 0))
	return size < threshold
}
