package store

// A saved cache is a state and blocks of items. A block is its class, followed by items as
// AppendItem encodes them. Every subset of the blocks is a valid cache.
const (
	classYoung = iota
	classOld
	classStub
)

const savedBlockSize = 512 << 10

// A Cache saves and loads a Table whose Log is a Counter. The Table must serve no requests meanwhile.
type Cache struct{ Table *Table }

// State returns the last ID, the number of items and their size as varints, and the Image.
func (c Cache) State(now int64) []byte {
	t := c.Table
	t.flushWhenDue(t.clock.advance(now))
	counter := t.log.(*Counter)
	image := Image{counter.position, t.floor.Load(), t.flushDue.Load(), t.clock.now()}
	stats := t.Stats()
	state := appendNumbers(nil, counter.id, uint64(stats.Items), uint64(stats.Live))
	return image.AppendTo(state)
}

// Resume is the inverse of State, and precedes Load. The error is ErrRecord.
func (c Cache) Resume(state []byte, now int64) error {
	r := newReader(state)
	id, items, size := r.Uvarint(), r.Uvarint(), r.Uvarint()
	image, err := ParseImage(r.Rest)
	if err != nil {
		return err
	}
	*c.Table.log.(*Counter) = Counter{image.Position, id}
	if size <= uint64(c.Table.arena.Free()) && items <= size/minItem {
		c.sizeIndexes(int(items))
	}
	image.Clock = max(image.Clock, now)
	return c.Table.Resume(image)
}

// Drain passes the stubs, or else all other items, to write, with the memory that they take. It saves
// one of several parts, which may be saved concurrently. The oldest items come first, so that
// loading preserves the order of eviction. It returns the memory of the items to the system before
// it passes them to write, so the Table cannot be used again.
func (c Cache) Drain(onSSD bool, part, parts int, write func(block []byte, memory int) error) error {
	chains := []int{protected, old, large + old, young, large + young} // Load protects the first items of a quota
	if onSSD {
		chains = []int{stubs}
	}
	for _, which := range chains {
		if err := c.saveChain(which, part, parts, write); err != nil {
			return err
		}
	}
	return nil
}

// saveChain takes one page from each stripe in turn, together with the pages into which its last value extends.
func (c Cache) saveChain(which, part, parts int, write func(block []byte, memory int) error) error {
	t := c.Table
	now, floor := t.clock.now(), t.floor.Load()
	block, memory := []byte{[...]byte{classYoung, classOld, classYoung, classOld, classStub, protected: classOld}[which]}, 0
	r := Record{Effects: make([]Effect, 1)}
	add := func(v *view) {
		if memory += v.size(); v.position >= floor && !v.expired(now) {
			r.Now, r.Effects[0] = v.LastAccess, v.asPut(t.arena)
			block = AppendItem(block, v.position, &r)
		}
	}
	var next [stripeCount]pageID
	var entries []entry
	left := 0
	for i := part; i < stripeCount; i += parts {
		next[i], left = t.stripes[i].memory.chains[which].tail, left+t.stripes[i].memory.chains[which].pages
	}
	for i := 0; left > 0; i = (i + 1) % stripeCount {
		if next[i] == 0 {
			continue
		}
		s := &t.stripes[i]
		entries = s.entriesOf(t, next[i], entries[:0])
		s.index.prefetch(entries)
		for _, e := range entries {
			if _, alive := s.slotOf(e.tag(), e.location()); alive {
				s.scanned.decode(t.arena, e.location())
				add(&s.scanned)
			}
		}
		for done := false; !done; left-- {
			copied := next[i]
			next[i] = t.arena.nextOf(copied)
			done = next[i] == 0 || t.arena.firstOf(next[i]) != 0
			t.arena.Give(copied)
		}
		if len(block) >= savedBlockSize || left == 0 && memory > 0 {
			t.arena.TrimAll()
			if err := write(block, memory); err != nil {
				return err
			}
			block, memory = block[:1], 0
		}
	}
	return nil
}

// entriesOf returns the index entries that the items of a page would have if they were alive.
func (s *stripe) entriesOf(t *Table, id pageID, entries []entry) []entry {
	s.memory.items(t.arena, id, func(loc location, v *view) bool {
		_, tag := t.place(v.key)
		entries = append(entries, makeEntry(tag, loc))
		return true
	})
	return entries
}

// prefetch loads the home slots of entries into the CPU's cache. The result only keeps the loads.
//
//go:noinline
func (x *index) prefetch(entries []entry) (sum entry) {
	for i := 0; i < len(entries) && x.count > 0; i++ {
		home := x.home(entries[i].tag())
		sum += x.get(home) + x.get(home+cacheLine/slotSize)
	}
	return sum
}
