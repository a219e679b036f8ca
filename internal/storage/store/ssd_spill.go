package store

import "weensydb/internal/storage/arena"

// With an SSD, items with large values have their own young and old chains, and are spilled to
// the SSD where they would be evicted. Nothing is evicted while they take more than an eighth of the
// memory. Below that, small items and stubs are evicted, whichever take more.
const largeShare = 8

// spilling reports whether memory is to be freed by spilling.
func (t *Table) spilling() bool {
	return t.ssd != nil && t.spill.largeBytes.Load() > int64(t.arena.Capacity())*(PageSize/largeShare)
}

// blocked reports whether no memory can be freed until the SSD has caught up.
func (t *Table) blocked() bool { return t.ssd != nil && t.ssd.Busy() && t.spilling() }

// reportLarge updates spill.largeBytes. The stripe is locked.
func (s *stripe) reportLarge(t *Table) {
	if n := s.memory.chains[large+young].live + s.memory.chains[large+old].live; n != s.largeBytes {
		t.spill.largeBytes.Add(n - s.largeBytes)
		s.largeBytes = n
	}
}

// victimWithSSD is victim for a Table with an SSD.
func (s *stripe) victimWithSSD(t *Table, spare bool) int {
	c := &s.memory.chains
	switch {
	case t.spilling():
	case c[stubs].live > c[young].live+c[old].live:
		return stubs
	case c[young].pages+c[old].pages > 0:
		return s.victim(t, 0, spare)
	}
	return s.victim(t, large, spare)
}

// spillsNext reports whether the page that compaction would copy is the next to be spilled anyway.
func (s *stripe) spillsNext(t *Table) bool {
	if t.ssd == nil {
		return false
	}
	id := s.memory.sparse.least(evictHalf)
	return (id == s.memory.chains[large+young].tail || id == s.memory.chains[large+old].tail) && t.spilling()
}

// spill replaces v by a stub. It returns the status of SSD.Write, or NoMemory.
func (s *stripe) spill(t *Table, slot int, v *view) Status {
	// This frees more than it takes, so it may exceed the limit. maxFixed is enough for any head.
	if s.reservePages(t, stubs, maxFixed+len(v.key), stubSize, false, arena.Promised) > 0 {
		return NoMemory
	}
	s.parts = s.parts[:0]
	for b := v.value.blob; b.n > 0; {
		s.parts = append(s.parts, t.arena.part(&b))
	}
	ref, status := t.ssd.Write(v.key, s.parts, false)
	if status == OK {
		b := stub{SSDRef: ref}.encode()
		s.replaceValue(t, slot, v, stubs, b[:], arena.Promised)
	}
	return status
}
