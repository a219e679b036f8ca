package store

import "encoding/binary"

// A saved cache is a state and blocks of items. A block is its class, followed by items as
// AppendItem encodes them. Every subset of the blocks is a valid cache.
const (
	classYoung = iota
	classOld
	classStub
)

const savedBlockSize = 256 << 10

// A Cache saves and loads a Table whose Log is a Counter. The Table must serve no requests meanwhile.
type Cache struct{ Table *Table }

// State returns the last ID as a varint, and the Image.
func (c Cache) State(now int64) []byte {
	t := c.Table
	t.flushWhenDue(t.advance(now))
	counter := t.log.(*Counter)
	image := Image{counter.position, t.floor.Load(), t.flushDue.Load(), t.clock.Load()}
	return image.AppendTo(binary.AppendUvarint(nil, counter.id))
}

// Resume is the inverse of State, and precedes Load. The error is ErrRecord.
func (c Cache) Resume(state []byte, now int64) error {
	r := newReader(state)
	id := r.Uvarint()
	image, err := ParseImage(r.Rest)
	if err != nil {
		return err
	}
	*c.Table.log.(*Counter) = Counter{image.Position, id}
	image.Clock = max(image.Clock, now)
	return c.Table.Resume(image)
}

// Save passes the stubs, or else all other items, to write, with the memory that they take. It saves
// one of several parts, which may be saved concurrently. The oldest items come first, so that
// loading preserves the order of eviction.
func (c Cache) Save(onSSD bool, part, parts int, write func(block []byte, memory int) error) error {
	chains := []int{old, large + old, young, large + young}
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

// saveChain takes one page from each stripe in turn.
func (c Cache) saveChain(which, part, parts int, write func(block []byte, memory int) error) error {
	t := c.Table
	now, floor := t.clock.Load(), t.floor.Load()
	block, memory := []byte{[...]byte{classYoung, classOld, classYoung, classOld, classStub}[which]}, 0
	r := Record{Effects: []Effect{{Kind: Put, arena: t.arena}}}
	add := func(_ int, _ uint32, v *view) {
		if memory += v.size(); v.position >= floor && !v.expired(now) {
			e := &r.Effects[0]
			r.Now, e.Key, e.Item, e.FreshCAS, e.parts[0] = v.LastAccess, v.key, v.Item, v.CAS == v.position, v.value
			block = AppendItem(block, v.position, &r)
		}
	}
	var next [stripeCount]pageID
	left := 0
	for i := part; i < stripeCount; i += parts {
		next[i], left = t.stripes[i].log.chains[which].tail, left+t.stripes[i].log.chains[which].pages
	}
	for i := 0; left > 0; i = (i + 1) % stripeCount {
		if next[i] == 0 {
			continue
		}
		t.stripes[i].indexed(t, next[i], add)
		next[i] = t.arena.nextOf(next[i])
		if left--; len(block) >= savedBlockSize || left == 0 {
			if err := write(block, memory); err != nil {
				return err
			}
			block, memory = block[:1], 0
		}
	}
	return nil
}

// Load adds the items of a block, and may be called concurrently. It frees memory as a write does,
// and calls wait while the SSD is busy. It skips the items that have expired, exceed a limit, or
// whose value the SSD does not have. The error is ErrRecord.
func (c Cache) Load(block []byte, wait func()) error {
	if len(block) == 0 || block[0] > classStub {
		return ErrRecord
	}
	t, class, now := c.Table, block[0], c.Table.clock.Load()
	e := Effect{Kind: Put}
	return Items(block[1:], func(position uint64, record []byte) error {
		r := newReader(record)
		accessed := int64(r.Uvarint())
		if Kind(r.Byte()) != Put || !r.More() {
			return ErrRecord
		}
		fetched := r.Rest[0]&isFetched != 0
		if r.put(&e, accessed); r.Bad || class == classStub && e.ValueLen() != stubSize {
			return ErrRecord
		}
		if e.Item.Fetched = fetched; !c.assignChain(class, &e) || e.Item.Expiry != Never && e.Item.Expiry <= now {
			return nil
		}
		for try, how, ok := 0, adding, true; ok; try++ {
			short := c.insert(position, &e, how)
			if short == 0 {
				break
			}
			if !t.evicting {
				ok = t.arena.prefault() || t.arena.grow(short)
			} else if t.arena.prefault() {
				try--
			} else if how, ok = t.findRoom(short, try, now); how == deferred {
				wait()
				try, how = 0, adding
			}
		}
		return nil
	})
}

// assignChain sets e.chain, and reports whether the Table accepts the item.
func (c Cache) assignChain(class byte, e *Effect) bool {
	t, length := c.Table, e.ValueLen()
	switch {
	case class == classStub:
		ref := decodeStub(e.parts[0].bytes).SSDRef
		if e.chain, length = stubs, int(ref.Length); t.ssd == nil || !t.ssd.Holds(ref) {
			return false
		}
	case class == classOld || !t.evicting:
		e.chain = t.sizeClass(e) + old
	default:
		e.chain = t.sizeClass(e) + young
	}
	return len(e.Key)+length <= t.maxItemSize
}

// insert adds an item, unless its key exists. It returns 0, or how many pages it could not get.
func (c Cache) insert(position uint64, e *Effect, how claim) (short int) {
	t := c.Table
	i, tag := t.place(e.Key)
	s, n := &t.stripes[i], e.ValueLen()
	s.mu.Lock()
	defer s.unlock(t)
	if _, exists := s.find(t.arena, e.Key, tag, &s.scanned); exists {
		return 0
	}
	if short = s.prepare(t, e.chain, headSize(&e.Item, e.ownCAS(), len(e.Key), n), n, true, how); short == 0 {
		t.apply(s, 0, tag, nil, e, position)
	}
	return short
}
