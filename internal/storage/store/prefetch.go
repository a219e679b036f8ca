package store

import (
	"encoding/binary"

	"weensydb/internal/storage/arena"
)

// prefetchBatch is how many keys Prefetch handles in one pass.
const prefetchBatch = 32

// Prefetch loads the index entries and items of keys into the processor's cache, and has no other
// effect. A lookup waits for memory twice, for the entry and then for the item. Here the waits of
// all keys overlap, so the requests that follow find both in the cache.
func (t *Table) Prefetch(keys [][]byte) {
	for len(keys) > 0 {
		n := min(len(keys), prefetchBatch)
		t.prefetch(keys[:n])
		keys = keys[n:]
	}
}

// prefetch takes no locks, so it may see an index that is being changed, or pages that have been
// given back and hold anything. That is harmless: pages stay mapped until the Arena is closed,
// every offset is checked, and nothing that is read here reaches a result.
//
// It returns a sum of what it has read only so that the compiler keeps the loads.
//
//go:norace
//go:noinline
func (t *Table) prefetch(keys [][]byte) (sum byte) {
	var probes [prefetchBatch]struct {
		page *page
		at   uint32 // offset in page
		tag  uint32
	}
	n := 0
	for _, key := range keys {
		i, tag := t.place(key)
		if pages := t.indexes[i].Load(); pages != nil {
			slot := uint(homeIn(len(*pages), tag))
			p := &probes[n]
			p.page, p.at, p.tag = (*pages)[slot/slotsPerPage], uint32(slot%slotsPerPage*slotSize), tag
			n++
		}
	}
	for i := range probes[:n] {
		p := &probes[i]
		slots := arena.NotNil(p.page)
		sum += slots[p.at%PageSize] + slots[min(p.at+cacheLine/2, PageSize-1)]
	}
	found := 0
	for _, p := range probes[:n] {
		for end := min(p.at+maxProbe*slotSize, PageSize); p.at < end; p.at += slotSize {
			e := entry(binary.LittleEndian.Uint64(arena.NotNil(p.page)[p.at:]))
			if e == 0 || e.tag() > p.tag {
				break
			}
			if e.tag() < p.tag {
				continue
			}
			if items := t.arena.Mapped(e.location().page()); items != nil {
				probes[found].page, probes[found].at = items, uint32(e.location().offset())
				found++
			}
			break
		}
	}
	for i := range probes[:found] {
		p := &probes[i]
		items := arena.NotNil(p.page)
		sum += items[p.at%PageSize] + items[min(p.at+cacheLine, PageSize-1)] + items[min(p.at+2*cacheLine, PageSize-1)]
	}
	return sum
}

// prefetchBetween is prefetch for most of the items that between will visit. The stripe is locked.
//
//go:noinline
func (s *stripe) prefetchBetween(a *Arena, low, high uint32) (sum byte) {
	if s.index.count == 0 {
		return 0
	}
	for slot, end := s.index.home(low), s.index.home(high); slot < end; slot++ {
		if e := s.index.get(slot); e != 0 {
			items, at := a.At(e.location().page()), e.location().offset()
			sum += items[at] + items[min(at+cacheLine, PageSize-1)] + items[min(at+2*cacheLine, PageSize-1)]
		}
	}
	return sum
}

// maxProbe is how many slots prefetch searches for a tag.
const maxProbe = 32

// publishIndex makes the current pages of a stripe's index known to Prefetch. The stripe is locked.
func (t *Table) publishIndex(s *stripe) {
	if pages := s.index.pages; len(pages) > 0 {
		t.indexes[s.number].Store(&pages)
	} else {
		t.indexes[s.number].Store(nil)
	}
}
