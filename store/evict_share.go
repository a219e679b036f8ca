package store

// The young chains' share of the memory adapts as in ARC (Megiddo and Modha, FAST 2003). A miss of an
// item that has a ghost shows that its chain was too short, and moves the boundary. A miss weighs more if
// the ghosts of its chain are rare, so the share follows how likely the victims of each chain are to be
// wanted. Old items that are no longer used thus make room for new ones whose first use comes late. All
// stripes have the same share, because one stripe sees too few misses.

// Shares are fractions of wholeShare.
const (
	wholeShare    = 1 << 40
	minYoungShare = wholeShare / 10
	maxYoungShare = wholeShare - minYoungShare
)

// missWeights is by how many items a miss in each chain moves the boundary at least. The young chain
// grows only if its victims are wanted far more often than old ones, because a short one resists scans.
var missWeights = [...]int64{young: 2, old: -8}

// youngShare returns the part of a stripe's pages that is for the young chain.
func (t *Table) youngShare() int64 { return minYoungShare + t.youngGrowth.Load() }

// noteMiss adapts the share to a request that has not found its item.
func (s *stripe) noteMiss(t *Table, tag uint32) {
	which, first := s.ghosts.miss(tag)
	if !first {
		return
	}
	own, other := s.ghosts.unmissed[which]+1, s.ghosts.unmissed[which^old]
	item := wholeShare / (stripeCount * int64(s.index.count+1))
	step := missWeights[which] * item * int64(max(own, other)) / int64(own)
	share := min(max(t.youngShare()+step, minYoungShare), maxYoungShare)
	t.youngGrowth.Store(share - minYoungShare) // a step that is lost to another stripe does no harm
}

// undersized reports whether eviction passes over a stripe because it has under 7/8 of the average number
// of items. Items arrive in random stripes and leave them in turn, so their sizes would otherwise drift
// apart without bound, and a small stripe would evict even its newest items.
func (t *Table) undersized(s *stripe) bool {
	count, total := int64(s.index.count), t.itemEstimate.Load()
	t.itemEstimate.Store(total + count - total/stripeCount) // a moving sum over about one round
	return 8*count*stripeCount < 7*total
}
