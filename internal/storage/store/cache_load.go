package store

import (
	"sync"

	"weensydb/internal/storage/arena"
)

// A sortedBlock has the items of a block by stripe, so that each stripe is locked once, and the
// cache misses in its index overlap.
type sortedBlock struct {
	items   []savedItem
	stripes [stripeCount][]entry // whose locations are indexes of items
}

type savedItem struct {
	position uint64
	accessed int64
	put      []byte // the rest of the record, from the marks on
}

var sortedBlocks = sync.Pool{New: func() any { return new(sortedBlock) }}

func (b *sortedBlock) fill(t *Table, block []byte) error {
	b.items = b.items[:0]
	for i := range b.stripes {
		b.stripes[i] = b.stripes[i][:0]
	}
	return Items(block, func(position uint64, record []byte) error {
		r := newReader(record)
		accessed, kind := int64(r.Uvarint()), Kind(r.Byte())
		put := r.Rest
		r.Byte()
		i, tag := t.place(r.key())
		if r.Bad || kind != Put {
			return ErrRecord
		}
		b.stripes[i] = append(b.stripes[i], makeEntry(tag, location(len(b.items))))
		b.items = append(b.items, savedItem{position, accessed, put})
		return nil
	})
}

// sizeIndexes prepares the indexes for a number of items, so that Load need not rebuild them.
func (c Cache) sizeIndexes(items int) {
	t, pages := c.Table, indexPagesFor(items/stripeCount)
	for i := 0; i < stripeCount && pages > 1 && t.arena.Grow(2*pages); i++ { // with the ghosts
		s := &t.stripes[i]
		s.mu.Lock()
		s.resize(t, pages, arena.Adding)
		s.unlock(t)
	}
}

// Load adds the items of a block, and may be called concurrently. It frees memory as a write does,
// and calls wait while the SSD is busy. It skips the items that have expired, exceed a limit, or
// whose value the SSD does not have. The error is ErrRecord.
func (c Cache) Load(block []byte, wait func()) error {
	if len(block) == 0 || block[0] > classStub {
		return ErrRecord
	}
	t, b := c.Table, sortedBlocks.Get().(*sortedBlock)
	defer sortedBlocks.Put(b)
	if err := b.fill(t, block[1:]); err != nil {
		return err
	}
	for i, entries := range &b.stripes {
		for try, how, status := 0, arena.Adding, OK; len(entries) > 0; try++ {
			done, short := c.insert(&t.stripes[i], block[0], b.items, entries, how)
			if entries = entries[done:]; done > 0 {
				try = 0
			}
			if short == 0 || t.arena.Prefault(maxLoaders) || t.arena.Grow(short) {
				continue
			}
			how, status = t.findRoomInCache(short, try, t.clock.now())
			if status == NoMemory {
				entries, try = entries[1:], 0
			} else if status == SSDBusy {
				wait()
				try = 0
			}
		}
	}
	return nil
}

// insert adds items to a stripe until it lacks pages. how is the claim of the first.
func (c Cache) insert(s *stripe, class byte, items []savedItem, entries []entry, how arena.Claim) (done, short int) {
	t, e := c.Table, Effect{Kind: Put}
	s.mu.Lock()
	defer s.unlock(t)
	s.index.prefetch(entries)
	for ; done < len(entries); done, how = done+1, arena.Adding {
		it, tag := &items[entries[done].location()], entries[done].tag()
		r := newReader(it.put)
		r.put(&e, it.accessed)
		e.Item.Fetched = it.put[0]&isFetched != 0
		if _, exists := s.find(t.arena, e.Key, tag, &s.scanned); exists || r.Bad || !c.assignChain(s, class, &e) {
			continue
		}
		e.spareCAS = e.spareCAS && !t.evictor.isEvictingCache()
		if short = s.reservePages(t, e.chain, e.headSize(), e.ValueLen(), true, how); short > 0 {
			break
		}
		t.apply(s, 0, tag, nil, &e, it.position)
	}
	return done, short
}

// assignChain sets e.chain, and reports whether the Table accepts the item.
func (c Cache) assignChain(s *stripe, class byte, e *Effect) bool {
	t, length := c.Table, e.ValueLen()
	switch {
	case e.Item.Expiry != Never && e.Item.Expiry <= t.clock.now(), class == classStub && length != stubSize:
		return false
	case class == classStub:
		ref := decodeStub(e.parts[0].bytes).SSDRef
		if e.chain, length = stubs, int(ref.Length); t.ssd == nil || !t.ssd.Holds(ref) {
			return false
		}
	case t.evictor.isEvictingCache() && s.quotas != nil && s.admits(e.Key):
		e.chain = protected
	case class == classOld || !t.evictor.isEvictingCache():
		e.chain = t.sizeClass(e.ValueLen()) + old
	default:
		e.chain = t.sizeClass(e.ValueLen()) + young
	}
	return len(e.Key)+length <= t.maxItemSize
}
