package store

import (
	"encoding/binary"
	"slices"

	"weensydb/internal/base/sys/cpucache"
	"weensydb/internal/storage/arena"
)

// prefetchBatch is how many keys Prefetch handles in one pass.
const prefetchBatch = 32

// Prefetch loads the index entries and items of keys into the processor's cache, and has no other
// effect. A lookup waits for memory twice, for the entry and then for the item. Here the waits of
// all keys overlap, so the requests that follow find both in the cache.
func (t *Table) Prefetch(keys [][]byte) {
	var probes [prefetchBatch]probe
	for batch := range slices.Chunk(keys, prefetchBatch) {
		for i, key := range batch {
			probes[i].prefetchEntry(t, key)
		}
		for i := range batch {
			probes[i].prefetchItem(t.arena)
		}
	}
}

// A probe prepares the lookup of a key, in two steps.
//
// It takes no locks, so it may see an index that is being changed, or pages that have been
// given back and hold anything. That is harmless: pages stay mapped until the Arena is closed,
// every offset is checked, and nothing that is read from them reaches a result.
type probe struct {
	page   *page  // of the index, or nil
	at     uint16 // the offset of the key's home in page
	stripe uint16
	tag    uint32
}

func (p *probe) prefetchEntry(t *Table, key []byte) {
	stripe, tag := t.place(key)
	p.page, p.stripe, p.tag = nil, uint16(stripe), tag
	if pages := t.indexes[stripe].Load(); pages != nil {
		slot := uint(homeIn(len(*pages), tag))
		p.page, p.at = (*pages)[slot/slotsPerPage], uint16(slot%slotsPerPage*slotSize)
		cpucache.Prefetch(&arena.NotNil(p.page)[p.at])
		cpucache.Prefetch(&arena.NotNil(p.page)[min(p.at+cacheLine/2, PageSize-1)])
	}
}

func (p *probe) prefetchItem(a *Arena) {
	if item := p.item(a); item != nil {
		cpucache.Prefetch3(item)
	}
}

// item returns where the item of the key probably is, or nil.
//
//go:norace
func (p *probe) item(a *Arena) *byte {
	if p.page == nil {
		return nil
	}
	for at, end := int(p.at), min(int(p.at)+maxProbe*slotSize, PageSize); at < end; at += slotSize {
		e := entry(binary.LittleEndian.Uint64(p.page[at:]))
		if e == 0 || e.tag() > p.tag {
			break
		}
		if e.tag() < p.tag {
			continue
		}
		if items := a.Mapped(e.location().page()); items != nil {
			return &items[e.location().offset()]
		}
		break
	}
	return nil
}

// prefetchBetween is Prefetch for most of the items that between will visit. The stripe is locked.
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

// maxProbe is how many slots a probe searches for a tag.
const maxProbe = 32

// publishIndex makes the current pages of a stripe's index known to Prefetch. The stripe is locked.
func (t *Table) publishIndex(s *stripe) {
	if pages := s.index.pages; len(pages) > 0 {
		t.indexes[s.number].Store(&pages)
	} else {
		t.indexes[s.number].Store(nil)
	}
}
