package store

import (
	"encoding/binary"
	"math/bits"

	"weensydb/internal/storage/arena"
)

// ghosts remembers the tags of evicted items, and the chain from which each was evicted. A new ghost
// replaces an older one with the same lower bits, so ghosts of both chains last equally long.
type ghosts struct {
	pages    []*page
	ids      []pageID
	unmissed [old + 1]int64 // for each chain, the total size of the ghosts that no sampled request has missed
}

// A ghost is a tag, the following marks and the logarithm of the item's size; or 0.
type ghost uint32

const (
	ghostPresent ghost = 1 << (tagBits + iota)
	ghostMissed
	ghostOld

	ghostSizeShift = tagBits + 3

	ghostSize     = 4 // bytes
	ghostsPerPage = PageSize / ghostSize
)

func (g ghost) is(tag uint32) bool { return g&(ghostMissed-1) == ghost(tag)|ghostPresent }

// size returns the size of the item, rounded down to a power of two.
func (g ghost) size() int64 { return 1 << (g >> ghostSizeShift) }

func (g ghost) chain() int {
	if g&ghostOld != 0 {
		return old
	}
	return young
}

// place returns where the ghost of a tag would be, and the ghost that is there.
func (g *ghosts) place(tag uint32) ([]byte, ghost) {
	i := tag % uint32(len(g.pages)*ghostsPerPage)
	p := g.pages[i/ghostsPerPage][i%ghostsPerPage*ghostSize:][:ghostSize]
	return p, ghost(binary.LittleEndian.Uint32(p))
}

// has reports whether an item with this tag was evicted from the young chain recently.
func (g *ghosts) has(tag uint32) bool {
	if len(g.pages) == 0 {
		return false
	}
	_, found := g.place(tag)
	return found.is(tag) && found.chain() == young
}

// add remembers an item of size bytes that was evicted from the young or the old chain, and no other.
func (g *ghosts) add(tag uint32, which, size int) {
	if len(g.pages) == 0 || which > old {
		return
	}
	p, replaced := g.place(tag)
	if replaced&(ghostPresent|ghostMissed) == ghostPresent {
		g.unmissed[replaced.chain()] -= replaced.size()
	}
	added := ghost(tag) | ghostPresent | ghost(bits.Len(uint(size))-1)<<ghostSizeShift
	if which == old {
		added |= ghostOld
	}
	binary.LittleEndian.PutUint32(p, uint32(added))
	g.unmissed[which] += added.size()
}

// miss reports whether this is the first miss of an evicted item, and returns its ghost.
func (g *ghosts) miss(tag uint32) (found ghost, first bool) {
	if g.unmissed[young]+g.unmissed[old] == 0 {
		return 0, false
	}
	p, found := g.place(tag)
	if !found.is(tag) || found&ghostMissed != 0 {
		return 0, false
	}
	binary.LittleEndian.PutUint32(p, uint32(found|ghostMissed))
	g.unmissed[found.chain()] -= found.size()
	return found, true
}

// resizeGhosts follows a change of the index, or of whether the Table evicts.
func (s *stripe) resizeGhosts(t *Table) {
	if t.evictor.evicts() {
		s.ghosts.resize(t.arena, len(s.index.pages))
	} else {
		s.ghosts.resize(t.arena, 0)
	}
}

// resize gives the ghosts a page for every four of the index: one for every two
// items or so. What was remembered is forgotten.
func (g *ghosts) resize(a *Arena, indexPages int) {
	n := (indexPages + 3) / 4
	if n == len(g.pages) {
		return
	}
	ids, ok := a.Take(make([]pageID, 0, n), n, arena.Moving)
	if !ok {
		return // they are a help, not a need
	}
	for _, id := range g.ids {
		a.Give(id)
	}
	*g = ghosts{ids: ids, pages: g.pages[:0]}
	for _, id := range ids {
		p := a.At(id)
		clear(p[:])
		g.pages = append(g.pages, p)
	}
}
