package store

// An old chain is normally examined only when promotions make it exceed its share. Under a flood of items that are
// rarely read, nothing is promoted, so abandoned items would stay for ever. Aging therefore examines each old chain
// at a minimum pace of one lap per turnover. It takes all visits of a used item, and evicts an unused one, so aging
// spares an item that is used at least once per turnover. It leaves an old chain alone at a tenth of its stripe, and
// does not apply to the chains of values that go to an SSD.
//
// A turnover has passed when as many bytes have been evicted as the chains hold.
//
// The least popular items of a skewed load are unused for several turnovers, and still worth more than a scan.
// Misses of an old chain's victims show that, and earn a respite during which no chain ages.
const (
	maxRespite = 1.0 // turnovers

	// respitePerMiss weighs a miss against an eviction. Nothing ages while one in so many old victims is missed.
	respitePerMiss = 100
)

// addRespite adds turnovers, which may be negative, to the respite. It reports whether any is left.
func (e *evictor) addRespite(turnovers float64) bool {
	respite := min(max(e.respite.Load()+int64(turnovers*wholeShare), 0), maxRespite*wholeShare)
	e.respite.Store(respite)
	return respite > 0
}

// isAging reports whether an eviction step examines the old chain because of its age.
func (s *stripe) isAging() bool {
	chains := &s.memory.chains
	aboveMinimum := chains[old].live*(wholeShare/minYoungShare) > chains[old].live+chains[young].live
	return s.agingDue > 0 && aboveMinimum
}

// age follows a step that has examined so many bytes of the young or the old chain, and has evicted some of them.
func (s *stripe) age(t *Table, which int, examined, evicted int64) {
	if which == old {
		s.agingDue = max(s.agingDue, 0) - examined
	}
	if evicted == 0 || t.evictor.addRespite(-s.memoryFraction(evicted)) {
		return
	}
	oldBytes := s.memory.chains[old].live
	turnovers := float64(evicted) / float64(s.memory.queued()+evicted)
	limit := max(s.agingDue, PageSize+evicted) // Nothing piles up while the chain is at its minimum.
	s.agingDue = min(s.agingDue+int64(float64(oldBytes)*turnovers), limit)
}
