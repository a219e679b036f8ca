package store

import (
	"math/bits"

	"weensydb/internal/storage/arena"
)

// ready reports whether a snapshot lets all change that would. See snapshot.ready.
func (w *work) ready(t *Table) bool {
	snap := t.snapshot.Load()
	if snap == nil {
		return true
	}
	for i := range w.overlay.cells {
		c := &w.overlay.cells[i]
		if c.other() && (c.was.stuck || c.found && !snap.ready(&t.stripes[c.stripe], c.tag, &c.was)) {
			return false
		}
	}
	return snap.saveFor(w.decisions...)
}

// admit takes the pages that the effects need, and gives keys that were absent their
// place in the index: apply only has to fill it. It returns 0, or how many pages it
// could not get; then nothing has happened.
func (w *work) admit(t *Table) (short int) {
	w.each(t, func(s *stripe) { w.needs[s.number] = need{} })
	grown := 0 // bytes of items
	for i := range w.overlay.cells {
		c := &w.overlay.cells[i]
		if !c.other() {
			continue
		}
		if c.present {
			w.needs[c.stripe].add(t, w, c)
		}
		if c.found && !c.inPlace {
			grown -= c.was.size()
		}
		if e := &w.effects[c.effect]; c.present && !c.inPlace {
			grown += e.headSize() + e.storedLen()
		}
	}
	how := arena.Adding
	switch {
	case w.promised:
		how = arena.Promised
	case grown <= 0: // what does not take more than it gives back may use the reserve
		how = arena.Moving
	}
	w.each(t, func(s *stripe) {
		pages := w.needs[s.number].pages(s) - len(s.memory.spare)
		if pages <= 0 {
			return
		}
		var ok bool
		if s.memory.spare, ok = t.arena.Take(s.memory.spare, pages, how); !ok {
			short += pages
		}
	})
	if short == 0 {
		short = w.insert(t, how)
	}
	if short == 0 {
		short = t.locks.lacksForMessages(w)
	}
	if short > 0 {
		w.retreat(t)
	}
	return short
}

// A need is what a transaction adds to a stripe.
type need struct {
	items, bytes int
	head, chain  int  // of the last item
	chains       uint // a bit for each that gets an item
}

func (n *need) add(t *Table, w *work, c *cell) {
	s, e := &t.stripes[c.stripe], &w.effects[c.effect]
	cur := c.stored()
	// An exchange reads each value where the other one would be written.
	if c.inPlace = !w.exchanged && e.fits(t.arena, cur); c.inPlace {
		return
	}
	e.chain = t.chainFor(s, c.tag, cur, e)
	n.chains |= 1 << e.chain
	n.head, n.chain = e.headSize(), e.chain
	n.items++
	n.bytes += n.head + e.storedLen()
}

// pages returns how many pages are enough. The end of each may stay empty, where the
// head of the next item does not fit; and there may be several chains.
func (n *need) pages(s *stripe) int {
	switch n.items {
	case 0:
		return 0
	case 1:
		return s.memory.chains[n.chain].pagesFor(n.head, n.bytes-n.head)
	}
	return n.bytes/(pageRoom-maxHead) + max(2, bits.OnesCount(n.chains))
}

// insert puts an entry into the index for each key that was absent, which points to
// no item yet. It returns 0, or how many pages it could not get.
func (w *work) insert(t *Table, how arena.Claim) (short int) {
	for i := range w.overlay.cells {
		c := &w.overlay.cells[i]
		switch {
		case !c.other() || !c.present:
			continue
		case c.found:
			c.held = c.was.loc
			continue
		}
		s := &t.stripes[c.stripe]
		for s.index.full() {
			if n := s.index.larger(); !s.resize(t, n, how) {
				return n
			}
		}
		c.held = location(i + 1) // in page 0, where no item is
		s.index.insert(makeEntry(c.tag, c.held))
		t.order.add(c.key)
	}
	return 0
}

// retreat takes back what insert did.
func (w *work) retreat(t *Table) {
	for i := range w.overlay.cells {
		c := &w.overlay.cells[i]
		if c.found || c.held == 0 {
			continue
		}
		s := &t.stripes[c.stripe]
		slot, _ := s.slotOf(c.tag, c.held)
		s.index.remove(slot)
		t.order.remove(c.key, 0)
		c.held = 0
	}
}

// appendAll is append for the effects of a transaction.
func (t *Table) appendAll(w *work, res *Result, room Reservation, floor uint64) (position uint64, saver *snapshot, ok bool) {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	if t.floor.Load() != floor {
		t.log.Release(room)
		return 0, nil, false
	}
	w.ids = w.ids[:0]
	for range w.overlay.insertions {
		var id uint64
		id, room = t.log.NextID(room)
		w.ids = append(w.ids, id)
	}
	for i := range w.overlay.cells {
		if c := &w.overlay.cells[i]; c.present && c.insertion > 0 {
			w.effects[c.effect].Item.ID = w.ids[c.insertion-1]
		}
	}
	if len(res.record.Effects) == 0 { // what was inserted is gone again, and has had an ID all the same
		t.log.Release(room)
		return max(t.last, t.given), nil, true
	}
	if w.sends > 0 {
		w.numberMessages(t, res.record.Now)
	}
	note := res.loggedNote()
	if note != nil && len(w.ids)+len(w.numbers) > 0 {
		*note = res.note.ofSteps(w)
	}
	t.last = t.log.Append(room, &res.record)
	res.Logged = t.last
	if note != nil {
		res.note.position = t.last
	}
	t.clock.noteLogged(res.record.Now)
	if res.record.Effects[0].Kind != Promise {
		t.notify(w.effects) // a commit is logged by name only
	}
	return t.last, t.snapshot.Load(), true
}

// apply makes the effects true. What they replace dies last: an exchange reads each
// value from the item of the other.
func (w *work) apply(t *Table, position uint64, saver *snapshot) {
	for i := range w.overlay.cells {
		c := &w.overlay.cells[i]
		if !c.other() {
			continue
		}
		s, e := &t.stripes[c.stripe], &w.effects[c.effect]
		s.newest = position
		t.noteWrite(position, c.key, c.stored())
		if c.found {
			saver.save(t, s, c.tag, &c.was)
		}
		if e.FreshCAS {
			e.Item.CAS = position
		}
		s.schedule.note(c.tag, e.Item.Expiry)
		switch {
		case e.Kind == Remove:
			s.count(t.arena, c.stored(), 0)
		case c.inPlace:
			t.overwrite(&c.was, e, position)
			c.visit(t.arena, c.was.loc)
		default:
			loc := s.memory.add(t.arena, e, position)
			s.count(t.arena, c.stored(), loc)
			slot, _ := s.slotOf(c.tag, c.held)
			s.index.set(slot, makeEntry(c.tag, loc))
			if c.found {
				inheritVisits(t.arena, loc, c.was.loc)
				c.visit(t.arena, loc)
			}
		}
	}
	for i := range w.overlay.cells {
		c := &w.overlay.cells[i]
		if !c.other() || !c.found || c.inPlace {
			continue
		}
		s := &t.stripes[c.stripe]
		if !c.present {
			slot, _ := s.slotOf(c.tag, c.was.loc)
			s.index.remove(slot)
			t.order.remove(c.key, position)
		}
		s.memory.kill(t.arena, c.was.loc, c.was.size())
	}
	if len(w.decisions) > 0 {
		t.locks.apply(w.decisions, position, w.elapsed)
	}
}

// visit counts the change of an item that was found, and is now at loc, as a use.
func (c *cell) visit(a *Arena, loc location) {
	if !c.was.isPlaceholder() {
		addVisit(a, loc)
	}
}
