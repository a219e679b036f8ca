package keyset

import (
	"encoding/binary"
	"slices"
	"sort"
	"strings"
	"unsafe"
)

// A directory finds the leaves by their lower bounds. It has two levels. A general B-tree would follow a pointer to a
// string at each comparison, and those cache misses would take a third of the time of a page.
type directory struct {
	groups []groupEntry // none is empty
	bytes  int64        // of memory, with the leaves
}

type groupEntry struct {
	bound string // of its first leaf
	*group
}

const groupSize = 120 // leaves; a group then takes 4 KiB

// A group has consecutive leaves.
type group struct {
	n      int
	shared int               // the length of the prefix that all bounds have
	heads  [groupSize]uint64 // of the bounds, after that prefix
	leaves [groupSize]*leaf
	bounds [groupSize]string
}

// head returns the first 8 bytes of s as a number that sorts as s does, but for ties.
func head(s string) uint64 {
	var b [8]byte
	copy(b[:], s)
	return binary.BigEndian.Uint64(b[:])
}

// A slot is the place of a leaf in a directory, until that changes.
type slot struct{ group, leaf int }

func (d *directory) leaf(at slot) *leaf   { return d.groups[at.group].leaves[at.leaf] }
func (d *directory) bound(at slot) string { return d.groups[at.group].bounds[at.leaf] }

func (d *directory) last() slot {
	i := len(d.groups) - 1
	return slot{i, d.groups[i].n - 1}
}

// next returns the slot after one that is not the last.
func (d *directory) next(at slot) slot {
	if at.leaf+1 < d.groups[at.group].n {
		return slot{at.group, at.leaf + 1}
	}
	return slot{at.group + 1, 0}
}

// previous returns the slot before one that is not the first.
func (d *directory) previous(at slot) slot {
	if at.leaf > 0 {
		return slot{at.group, at.leaf - 1}
	}
	return slot{at.group - 1, d.groups[at.group-1].n - 1}
}

// find returns the last leaf whose bound is not above key, and begins to load it. There must be one.
func (d *directory) find(key string) slot {
	i := sort.Search(len(d.groups), func(i int) bool { return d.groups[i].bound > key }) - 1
	g := d.groups[i]
	at := slot{i, g.n - 1}
	if strings.HasPrefix(key, g.bound[:g.shared]) {
		h := head(key[g.shared:])
		isAbove := func(j int) bool { return g.heads[j] > h || g.heads[j] == h && g.bounds[j] > key }
		at.leaf = sort.Search(g.n, isAbove) - 1
	}
	g.leaves[at.leaf].prefetch()
	return at
}

// insert adds a leaf at a slot, which may be just after the last of its group.
func (d *directory) insert(at slot, bound string, l *leaf) {
	if len(d.groups) == 0 {
		d.addGroup(0)
	}
	g := d.groups[at.group].group
	copy(g.heads[at.leaf+1:], g.heads[at.leaf:g.n])
	copy(g.leaves[at.leaf+1:], g.leaves[at.leaf:g.n])
	copy(g.bounds[at.leaf+1:], g.bounds[at.leaf:g.n])
	g.heads[at.leaf], g.leaves[at.leaf], g.bounds[at.leaf] = head(bound[min(g.shared, len(bound)):]), l, bound
	g.n++
	d.bytes += leafSize + int64(len(bound))
	if g.n == groupSize {
		const half = groupSize / 2
		right := d.addGroup(at.group + 1)
		right.n = copy(right.leaves[:], g.leaves[half:])
		copy(right.bounds[:], g.bounds[half:])
		g.truncate(half)
		d.update(at.group + 1)
	}
	d.update(at.group)
}

func (d *directory) addGroup(i int) *group {
	g := &group{shared: maxKey + 2} // No bounds share as much, so update computes the heads.
	d.groups = slices.Insert(d.groups, i, groupEntry{group: g})
	d.bytes += int64(unsafe.Sizeof(*g))
	return g
}

// remove removes the leaf at a slot.
func (d *directory) remove(at slot) {
	g := d.groups[at.group].group
	d.bytes -= leafSize + int64(len(g.bounds[at.leaf]))
	copy(g.heads[at.leaf:], g.heads[at.leaf+1:g.n])
	copy(g.leaves[at.leaf:], g.leaves[at.leaf+1:g.n])
	copy(g.bounds[at.leaf:], g.bounds[at.leaf+1:g.n])
	g.truncate(g.n - 1)
	if g.n > 0 {
		d.update(at.group)
		return
	}
	d.groups = slices.Delete(d.groups, at.group, at.group+1)
	d.bytes -= int64(unsafe.Sizeof(*g))
}

func (g *group) truncate(n int) {
	clear(g.leaves[n:g.n])
	clear(g.bounds[n:g.n])
	g.n = n
}

// update follows a change of the first or the last bound of a group.
func (d *directory) update(i int) {
	g := &d.groups[i]
	g.bound = g.bounds[0]
	if shared := Shared(g.bound, g.bounds[g.n-1]); shared != g.shared {
		g.shared = shared
		for j, bound := range g.bounds[:g.n] {
			g.heads[j] = head(bound[shared:])
		}
	}
}
