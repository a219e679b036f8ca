package store

import (
	"cmp"
	"encoding/binary"
	"sync"

	"weensydb/internal/storage/arena"
)

// maxLoaders limits the goroutines of Load and of a Replayer, and with them their temporary memory.
const maxLoaders = 8

// Load fills an empty Table from a snapshot. It gives the same state as Restore for every item
// and then Resume, but is faster. read receives up to the given number of functions, which may run
// concurrently, and passes each block to one of them. Load returns the error of read, or one of
// Replay; the Table and its Arena must then be discarded.
func (t *Table) Load(image Image, workers int, read func(restorers ...func(block []byte) error) error) error {
	if t.selection != nil {
		if err := read(func(block []byte) error { return Items(block, t.Restore) }); err != nil {
			return err
		}
		return t.Resume(image)
	}
	parts := make([]*part, min(max(workers, 1), maxLoaders))
	restorers := make([]func([]byte) error, len(parts))
	for i := range parts {
		parts[i] = new(part)
		restorers[i] = func(block []byte) error { return parts[i].restore(t, block) }
	}
	if err := read(restorers...); err != nil {
		return err
	}
	errs := make([]error, len(parts))
	var running sync.WaitGroup
	for w := range parts {
		running.Go(func() {
			for i := w; i < stripeCount && errs[w] == nil; i += len(parts) {
				errs[w] = t.stripes[i].adopt(t, parts)
			}
		})
	}
	running.Wait()
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	return t.Resume(image)
}

// A part holds the items that one goroutine has loaded. It writes them to pages of its own, so it
// needs no lock and looks nothing up. The indexes are built at the end, one at a time and at their
// final size, while they are in the CPU's cache.
type part [stripeCount]partStripe

type partStripe struct {
	// Items that fit in the head page are written there directly. Its header is updated later,
	// because the headers of all pages compete for the same few places in the CPU's cache.
	room    []byte // the rest of the head page
	pending int    // bytes that memory does not count yet

	slots    []byte // the rest of the last page of entries
	count    int
	newest   uint64
	entries  []pageID // for the index, in the order of arrival
	memory   stripeMemory
	schedule schedule
}

// restore adds the items of a block.
func (p *part) restore(t *Table, block []byte) error {
	e := Effect{Kind: Put, chain: old}
	return Items(block, func(position uint64, record []byte) error {
		r := newReader(record)
		now := int64(r.Uvarint())
		if Kind(r.Byte()) != Put {
			return t.Restore(position, record)
		}
		if r.put(&e, now); r.Bad || len(r.Rest) > 0 {
			return ErrRecord
		}
		if e.FreshCAS {
			e.Item.CAS = position
		}
		i, tag := t.place(e.Key)
		return p[i].add(t.arena, tag, position, &e)
	})
}

func (p *partStripe) add(a *Arena, tag uint32, position uint64, e *Effect) (err error) {
	if len(p.slots) == 0 {
		if p.entries, err = a.obtain(p.entries, 1); err != nil {
			return err
		}
		p.slots = a.At(p.entries[len(p.entries)-1])[:]
	}
	c, value := &p.memory.chains[old], e.parts[0].bytes
	loc := at(c.head, c.fill+p.pending)
	if len(p.room) >= maxFixed+len(e.Key)+len(value) {
		n := encodeHead(p.room, e.Key, &e.Item, e.hasCASField(), position, len(value))
		n += copy(p.room[n:], value)
		p.memory.count(p.room[offMarks], n)
		p.room, p.pending = p.room[n:], p.pending+n
	} else {
		p.settle(a)
		need := c.pagesFor(e.headSize(), len(value))
		if p.memory.spare, err = a.obtain(p.memory.spare, need); err != nil {
			return err
		}
		loc = p.memory.add(a, e, position)
		p.room = a.At(c.head)[c.fill:]
	}
	binary.LittleEndian.PutUint64(p.slots, uint64(makeEntry(tag, loc)))
	p.schedule.note(tag, e.Item.Expiry)
	p.slots, p.count, p.newest = p.slots[slotSize:], p.count+1, max(p.newest, position)
	return nil
}

// settle adds the pending items to the counts of p.memory.
func (p *partStripe) settle(a *Arena) {
	if p.pending > 0 {
		p.memory.begin(a, old, 0)
		p.memory.written(a, old, p.pending)
		p.pending = 0
	}
}

// adopt takes over the items that the parts have for the stripe, and indexes them.
func (s *stripe) adopt(t *Table, parts []*part) error {
	count, seams := 0, -1
	s.mu.Lock()
	for _, p := range parts {
		if from := &p[s.number]; from.count > 0 {
			from.settle(t.arena)
			s.memory.join(t.arena, &from.memory)
			s.schedule.merge(&from.schedule)
			s.newest = max(s.newest, from.newest)
			count, seams = count+from.count, seams+1
		}
	}
	s.mu.Unlock()
	if count == 0 {
		return nil
	}
	size := indexPagesFor(count)
	for _, p := range parts {
		from := &p[s.number]
		for i, id := range from.entries {
			entries := t.arena.At(id)[:min(from.count-i*slotsPerPage, slotsPerPage)*slotSize]
			for len(entries) > 0 {
				if entries, size = s.indexAll(t, entries, size); len(entries) > 0 && !t.arena.Grow(size) {
					return t.arena.lack(size)
				}
			}
			t.arena.Give(id)
		}
	}
	s.mu.Lock()
	defer s.unlock(t)
	for range seams { // each has left a page partly empty
		s.compact(t, levels-1)
	}
	return nil
}

// indexPagesFor returns the size that an index reaches by growing to count entries.
func indexPagesFor(count int) int {
	x := index{pages: make([]*page, 1)}
	for count*maxLoadDen > (x.slots()-overhang)*maxLoadNum {
		x.pages = make([]*page, x.larger())
	}
	return len(x.pages)
}

// indexAll inserts encoded entries into an index of at least size pages. If it cannot get the
// pages for one, it returns the entries that are left and the size that it needs.
func (s *stripe) indexAll(t *Table, entries []byte, size int) (rest []byte, need int) {
	s.mu.Lock()
	defer s.unlock(t)
	for ; len(entries) > 0; entries = entries[slotSize:] {
		for len(s.index.pages) < size || s.index.full() {
			if size = max(size, s.index.larger()); !s.resize(t, size, arena.Adding) {
				return entries, size
			}
		}
		e := entry(binary.LittleEndian.Uint64(entries))
		if s.index.insertNew(e) {
			continue
		}
		var v view
		v.decode(t.arena, e.location())
		if slot, ok := s.find(t.arena, v.key, e.tag(), &s.scanned); ok {
			s.bury(t.arena, slot, &s.scanned) // no server writes a key twice, but Restore allows it
		}
		s.index.insert(e)
	}
	return nil, size
}

// merge notes all times of other.
func (c *schedule) merge(other *schedule) {
	if other.due != nil {
		for chunk, at := range other.due {
			c.note(uint32(chunk)*chunkTags, at)
		}
	}
}

// join appends the old chain of other, which is not empty, to that of l.
func (l *stripeMemory) join(a *Arena, other *stripeMemory) {
	c, behind := &l.chains[old], other.chains[old]
	for id := other.sparse.least(levels - 1); id != 0; id = other.sparse.least(levels - 1) {
		other.sparse.forget(a, id)
		l.sparse.note(a, id)
	}
	if c.head != 0 {
		seam, tail := c.head, c.tail
		l.seal(a, old)
		a.setNext(seam, behind.tail)
		a.setPrev(behind.tail, seam)
		l.sparse.note(a, seam)
		behind.tail = tail
	}
	behind.pages += c.pages
	behind.live += c.live
	*c = behind
	l.expiring += other.expiring
	l.expiringItems += other.expiringItems
	l.fieldless += other.fieldless
}

// roomy reports whether the limit certainly allows new items of so many bytes. Each stripe may begin
// new pages. The indexes are at most 2/5 of the pages in use, and grow by a fifth.
func (a *Arena) roomy(bytes int64) bool {
	pages := 2*arena.PagesOf(bytes) + 4*stripeCount + arena.PagesOf(a.Used())/12
	return a.Shortage(pages) == 0
}

// obtain is Take for one of several goroutines that load a snapshot. The error is ErrMemory.
func (a *Arena) obtain(into []pageID, n int) ([]pageID, error) {
	for ok := n == 0; !ok; {
		if into, ok = a.Take(into, n, arena.Adding); !ok && !a.Prefault(maxLoaders) && !a.Grow(n) {
			return into, a.lack(n)
		}
	}
	return into, nil
}
