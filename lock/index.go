package lock

import (
	"iter"
	"slices"
	"strings"
)

// An index is a sorted set of names. It keeps them in chunks, so that a change moves few of them.
type index struct {
	chunks [][]string // in order; only a sole chunk may be empty
}

// maxChunk is the size at which a chunk is split. Neighbors that fit in half of it are merged.
const maxChunk = 256

// find returns where name is or would be inserted. There must be a chunk.
func (x *index) find(name string) (chunk, at int, found bool) {
	chunk, found = slices.BinarySearchFunc(x.chunks[1:], name, func(c []string, name string) int { return strings.Compare(c[0], name) })
	if found {
		return chunk + 1, 0, true
	}
	at, found = slices.BinarySearch(x.chunks[chunk], name)
	return chunk, at, found
}

func (x *index) add(name string) {
	if x.chunks == nil {
		x.chunks = make([][]string, 1)
	}
	i, at, found := x.find(name)
	if found {
		return
	}
	c := slices.Insert(x.chunks[i], at, name)
	if x.chunks[i] = c; len(c) == maxChunk {
		x.chunks = slices.Replace(x.chunks, i, i+1, slices.Clone(c[:maxChunk/2]), slices.Clone(c[maxChunk/2:]))
	}
}

// remove deletes a name that was added.
func (x *index) remove(name string) {
	i, at, found := x.find(name)
	if !found {
		return
	}
	c := slices.Delete(x.chunks[i], at, at+1)
	switch x.chunks[i] = c; {
	case len(c) == 0 && len(x.chunks) > 1:
		x.chunks = slices.Delete(x.chunks, i, i+1)
	case i > 0 && len(x.chunks[i-1])+len(c) <= maxChunk/2:
		x.chunks = slices.Replace(x.chunks, i-1, i+1, slices.Concat(x.chunks[i-1], c))
	case i+1 < len(x.chunks) && len(c)+len(x.chunks[i+1]) <= maxChunk/2:
		x.chunks = slices.Replace(x.chunks, i, i+2, slices.Concat(c, x.chunks[i+1]))
	}
}

// A Range selects names in ascending order: the first Limit that begin with Prefix and sort after
// After. A Limit of 0 selects all of them.
type Range struct {
	Prefix, After string
	Limit         int
}

// within yields the names in r. The index must not change meanwhile.
func (x *index) within(r Range) iter.Seq[string] {
	return func(yield func(string) bool) {
		if x.chunks == nil {
			return
		}
		first, at, found := x.find(max(r.Prefix, r.After))
		if found && r.After >= r.Prefix {
			at++
		}
		n := 0
		for _, c := range x.chunks[first:] {
			for _, name := range c[at:] {
				if n++; !strings.HasPrefix(name, r.Prefix) || !yield(name) || n == r.Limit {
					return
				}
			}
			at = 0
		}
	}
}
