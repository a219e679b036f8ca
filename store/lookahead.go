package store

// loadKeys loads the keys of the next index slots into the CPU cache, so that the cache
// misses of a scan overlap. The stripe is locked. The result only makes the compiler keep the loads.
//
//go:noinline
func (s *stripe) loadKeys(a *Arena, slot, prefixLen int) (sum byte) {
	var first, last [lookahead]*byte
	n := 0
	for end := min(slot+lookahead, s.index.slots()); slot < end; slot++ {
		if e := s.index.get(slot); e != 0 {
			p, offset := notNil(a.at(e.location().page())), e.location().offset()
			first[n], last[n] = &p[offset], &p[min(offset+minItem+prefixLen, PageSize-1)]
			n++
		}
	}
	for i := range n {
		sum += *first[i] + *last[i]
	}
	return sum
}

// lookahead is how many slots loadKeys covers.
const lookahead = 64
