package lock

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// An index is a map that is sorted by key. It keeps its entries in chunks, so that a change moves few of them.
type index[K cmp.Ordered, V any] struct {
	chunks [][]indexed[K, V] // in order; only a sole chunk may be empty
	count  int
}

type indexed[K cmp.Ordered, V any] struct {
	value V // first, because an empty field at the end takes space
	key   K
}

// maxChunk is the size at which a chunk is split. Neighbors that fit in half of it are merged.
const maxChunk = 256

// find returns where key is or would be inserted. There must be a chunk.
func (x *index[K, V]) find(key K) (chunk, at int, found bool) {
	chunk, found = slices.BinarySearchFunc(x.chunks[1:], key, func(c []indexed[K, V], key K) int {
		return cmp.Compare(c[0].key, key)
	})
	if found {
		return chunk + 1, 0, true
	}
	at, found = slices.BinarySearchFunc(x.chunks[chunk], key, func(e indexed[K, V], key K) int {
		return cmp.Compare(e.key, key)
	})
	return chunk, at, found
}

// get returns the value of key, or the zero value.
func (x *index[K, V]) get(key K) (value V) {
	if x.count == 0 {
		return value
	}
	i, at, found := x.find(key)
	if !found {
		return value
	}
	return x.chunks[i][at].value
}

// add does nothing if key is present.
func (x *index[K, V]) add(key K, value V) {
	if x.chunks == nil {
		x.chunks = make([][]indexed[K, V], 1)
	}
	i, at, found := x.find(key)
	if found {
		return
	}
	x.count++
	c := slices.Insert(x.chunks[i], at, indexed[K, V]{value, key})
	if x.chunks[i] = c; len(c) == maxChunk {
		x.chunks = slices.Replace(x.chunks, i, i+1, slices.Clone(c[:maxChunk/2]), slices.Clone(c[maxChunk/2:]))
	}
}

// remove deletes a key that was added.
func (x *index[K, V]) remove(key K) {
	i, at, found := x.find(key)
	if !found {
		return
	}
	x.count--
	c := slices.Delete(x.chunks[i], at, at+1)
	switch x.chunks[i] = c; {
	case len(c) == 0 && len(x.chunks) > 1:
		x.chunks = slices.Delete(x.chunks, i, i+1)
	case i > 0 && len(x.chunks[i-1])+len(c) <= maxChunk/2:
		x.chunks = slices.Replace(x.chunks, i-1, i+1, slices.Concat(x.chunks[i-1], c))
	case i+1 < len(x.chunks) && len(c)+len(x.chunks[i+1]) <= maxChunk/2:
		x.chunks = slices.Replace(x.chunks, i, i+2, slices.Concat(c, x.chunks[i+1]))
	default:
		x.chunks[i] = trimmed(c)
	}
	x.chunks = trimmed(x.chunks)
}

// trimmed returns s, or a copy if most of its capacity is unused.
func trimmed[T any](s []T) []T {
	if cap(s) > minEntries && len(s) < cap(s)/3 {
		return slices.Clone(s)
	}
	return s
}

// from yields the entries whose keys are at least key, in order. The index must not change meanwhile.
func (x *index[K, V]) from(key K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		if x.count == 0 {
			return
		}
		first, at, _ := x.find(key)
		for _, c := range x.chunks[first:] {
			for _, e := range c[at:] {
				if !yield(e.key, e.value) {
					return
				}
			}
			at = 0
		}
	}
}

// next returns the first entry whose key is above key, if there is one.
func (x *index[K, V]) next(key K) (k K, v V, ok bool) {
	for k, v := range x.from(key) {
		if k != key {
			return k, v, true
		}
	}
	return k, v, false
}

// A nameSet is a sorted set of names.
type nameSet struct{ index[string, struct{}] }

func (s *nameSet) add(name string) { s.index.add(name, struct{}{}) }

// A Range selects names in ascending order: the first Limit that begin with Prefix and sort after
// After. A Limit of 0 selects all of them.
type Range struct {
	Prefix, After string
	Limit         int
}

// within yields the names in r. The set must not change meanwhile.
func (s *nameSet) within(r Range) iter.Seq[string] {
	return func(yield func(string) bool) {
		n := 0
		for name := range s.from(max(r.Prefix, r.After)) {
			if name == r.After {
				continue
			}
			n++
			if !strings.HasPrefix(name, r.Prefix) || !yield(name) || n == r.Limit {
				return
			}
		}
	}
}
