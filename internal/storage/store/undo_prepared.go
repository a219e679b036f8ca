package store

import "slices"

// Each of these methods is called just before a change, with locks.mu held, and adds its inverse to the undo log.
// The inverses run in reverse order under lockAll, so each finds the state that its change has left.

// noteHold precedes Table.hold.
func (t *Table) noteHold(p *Prepared) {
	if !t.undo.Active() {
		return
	}
	t.undo.AddAction(p.Position, 0, func() {
		if p.pledge != (Reservation{}) {
			t.withdraw(p.pledge)
		}
		t.releaseKeys(p, 0)
		t.locks.remove(p, 0)
	})
}

// noteRelease precedes Table.release. The next Restart renews the pledge of p.
func (t *Table) noteRelease(p *Prepared, position uint64) {
	if t.undo.Active() {
		t.undo.AddAction(position, p.size, func() { t.hold(p) })
	}
}

// noteAnnotation precedes a change of an annotation.
func (m *lockManager) noteAnnotation(name []byte, position uint64) {
	if !m.undo.Active() {
		return
	}
	key := string(name)
	value := m.annotations[key]
	m.undo.AddAction(position, int64(len(key)+len(value)), func() {
		if value == nil {
			delete(m.annotations, key)
		} else {
			m.annotations[key] = value
		}
	})
}

// noteChange precedes the addition or the removal of e. That changes the list of its name, and one end of its
// owner's share.
func (s *endings) noteChange(e *ending, position uint64) {
	if !s.undo.Active() {
		return
	}
	var namesakes []*ending
	for other := s.byName[e.name]; other != nil; other = other.next {
		namesakes = append(namesakes, other)
	}
	var was share
	var oldest *ending // A removal clears its element of was.endings.
	if i, found := s.shareOf(e.owner); found {
		was, oldest = s.shares[i], s.shares[i].endings[0]
	}
	size := s.size
	s.undo.AddAction(position, endedCost+e.size()+8*int64(cap(namesakes)), func() {
		s.size = size
		delete(s.byName, e.name)
		for _, other := range slices.Backward(namesakes) {
			other.next = s.byName[e.name]
			s.byName[e.name] = other
		}
		i, found := s.shareOf(e.owner)
		if found {
			s.shares = slices.Delete(s.shares, i, i+1)
		}
		if oldest != nil {
			was.endings[0] = oldest
			s.shares = slices.Insert(s.shares, i, was)
		}
	})
}
