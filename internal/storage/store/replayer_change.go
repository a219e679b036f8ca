package store

import "weensydb/internal/storage/arena"

// A change is a parsed Put, Remove or Retime with its place in the Table, in less space than an Effect.
type change struct {
	item       Item
	key, value []byte
	position   uint64
	tag        uint32
	stripe     uint8
	kind       Kind
	freshCAS   bool
	spareCAS   bool
}

func appendChange(changes []change, stripe int, tag uint32, position uint64, e *Effect) []change {
	if changes == nil {
		changes = make([]change, 0, batchChanges)
	}
	changes = changes[:len(changes)+1]
	c := &changes[len(changes)-1]
	c.item, c.key, c.value, c.kind, c.freshCAS = e.Item, e.Key, e.parts[0].bytes, e.Kind, e.FreshCAS
	c.stripe, c.tag, c.position, c.spareCAS = uint8(stripe), tag, position, e.spareCAS
	if e.FreshCAS {
		c.item.CAS = position
	}
	return changes
}

// applyChanges applies changes that all belong to the given stripes. The error is ErrMemory.
func (t *Table) applyChanges(stripes []stripe, changes []change) error {
	var e Effect
	for len(changes) > 0 {
		if changes = t.applySome(stripes, changes, &e); len(changes) == 0 {
			break
		}
		t.arena.Prefault(maxLoaders)
		if err := t.replay(changes[0].position, &e, withinLimit); err != nil { // it makes room
			return err
		}
		changes = changes[1:]
	}
	return nil
}

// applySome stops at a change for which pages are short, and leaves that in e. It returns the
// changes that it has not applied.
func (t *Table) applySome(stripes []stripe, changes []change, e *Effect) (rest []change) {
	for i := range stripes {
		stripes[i].mu.Lock()
	}
	defer func() {
		for i := range stripes {
			stripes[i].unlock(t)
		}
	}()
	for i := range changes {
		if i%lookAhead == 0 {
			t.preload(changes[i:min(i+lookAhead, len(changes))])
		}
		c := &changes[i]
		if t.stripes[c.stripe].putNew(t.arena, c) {
			continue
		}
		e.Item, e.Key, e.parts[0].bytes, e.Kind, e.FreshCAS = c.item, c.key, c.value, c.kind, c.freshCAS
		e.spareCAS = c.spareCAS
		if short, _ := t.replayLocked(&t.stripes[c.stripe], c.tag, c.position, e, arena.Adding, true); short > 0 {
			return changes[i:]
		}
	}
	return nil
}

// putNew applies the Put of a new key that needs no page. Otherwise it does nothing and reports false.
func (s *stripe) putNew(a *Arena, c *change) bool {
	chain := &s.memory.chains[old]
	if c.kind != Put || chain.room() < maxFixed+len(c.key)+len(c.value) || s.index.full() ||
		!s.index.insertNew(makeEntry(c.tag, at(chain.head, chain.fill))) {
		return false
	}
	loc, p := s.memory.begin(a, old, 0)
	head := encodeHead(p, c.key, &c.item, !c.freshCAS || c.spareCAS, c.position, len(c.value))
	size := head + copy(p[head:], c.value)
	s.memory.written(a, old, size)
	s.memory.count(p[offMarks], size)
	s.count(a, nil, loc)
	s.order.add(c.key)
	s.schedule.note(c.tag, c.item.Expiry)
	s.newest = max(s.newest, c.position)
	return true
}

// lookAhead is how many changes are preloaded at a time.
const lookAhead = 32

// preload reads the key of each change and its place in the index, whose stripe is locked. The reads
// are independent, so the CPU waits for them together. The result only keeps them from being removed.
//
//go:noinline
func (t *Table) preload(changes []change) (sum entry) {
	const line = 64 / slotSize
	for i := range changes {
		c := &changes[i]
		sum += entry(c.key[0])
		if x := &t.stripes[c.stripe].index; x.count > 0 {
			slot := x.home(c.tag)
			sum += x.get(slot) + x.get(slot+line)
		}
	}
	return sum
}
