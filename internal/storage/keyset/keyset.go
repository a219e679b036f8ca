// Package keyset implements a compact sorted set of keys. The keys are front-coded in leaves, which have no pointers
// for the garbage collector to follow, and a B-tree finds the leaves.
package keyset

import (
	"slices"
	"unsafe"

	"github.com/tidwall/btree"
)

// A Span is the keys from Low up to, but not including, High.
type Span struct{ Low, High string }

// Has reports whether key is in s.
func (s *Span) Has(key []byte) bool { return string(key) >= s.Low && string(key) < s.High }

// A Set holds keys of 1 to 250 bytes within a Span, and ignores all others. Only calls of Read may be concurrent.
type Set struct {
	Span
	Bytes int64 // of memory

	leaves btree.Map[string, *leaf] // by their lower bounds, of which the first is Low
}

// leafCost is the memory of a leaf with its share of the B-tree, but without its bound.
const leafCost = leafSize + 64

// New returns an empty Set.
func New(span Span) *Set {
	s := &Set{Span: span}
	s.link(span.Low, new(leaf))
	return s
}

func (s *Set) link(bound string, l *leaf) {
	s.leaves.Set(bound, l)
	s.Bytes += leafCost + int64(len(bound))
}

func (s *Set) unlink(bound string) {
	s.leaves.Delete(bound)
	s.Bytes -= leafCost + int64(len(bound))
}

// find returns the leaf in which a key of the Span belongs.
func (s *Set) find(key string) (bound string, l *leaf) {
	s.leaves.Descend(key, func(b string, found *leaf) bool {
		bound, l = b, found
		return false
	})
	return bound, l
}

// borrow returns b as a string that must not be kept.
func borrow(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Add adds a key.
func (s *Set) Add(key []byte) {
	for s.Has(key) {
		_, l := s.find(borrow(key))
		if l.add(borrow(key)) {
			return
		}
		s.link(l.split())
	}
}

// Remove removes a key. A leaf that is then nearly empty passes its keys to the previous one.
func (s *Set) Remove(key []byte) {
	if !s.Has(key) {
		return
	}
	bound, l := s.find(borrow(key))
	if !l.remove(borrow(key)) || l.n >= leafSize/8 || bound == s.Low {
		return
	}
	s.unlink(bound)
	var buf [maxKey]byte
	for at := 0; at < int(l.n); {
		key, at = l.decode(&buf, at)
		s.Add(key)
	}
}

// Cut gives up the last leaf, or the first one, and narrows the Span. The Set must have another leaf.
func (s *Set) Cut(first bool) {
	if first {
		s.unlink(s.Low)
		s.Low, _, _ = s.leaves.Min()
	} else {
		s.High, _, _ = s.leaves.Max()
		s.unlink(s.High)
	}
}

// Keys is a list of keys in one buffer.
type Keys struct {
	Data []byte
	List []Extent
}

// An Extent is where a key is in Keys.Data.
type Extent struct{ Start, End int32 }

func (k *Keys) add(key []byte) {
	start := len(k.Data)
	k.Data = append(k.Data, key...)
	k.List = append(k.List, Extent{int32(start), int32(len(k.Data))})
}

// Read replaces k by the first n keys of span, or in reverse by the last n. span must overlap that of the Set.
func (s *Set) Read(k *Keys, span Span, n int, reverse bool) {
	k.Data, k.List = k.Data[:0], k.List[:0]
	span.Low = max(span.Low, s.Low)
	if reverse {
		s.leaves.Descend(span.High, func(bound string, l *leaf) bool {
			k.addLast(l, span, n-len(k.List), bound < span.Low)
			return len(k.List) < n && bound > span.Low
		})
		return
	}
	first, l := s.find(span.Low)
	var buf [maxKey]byte
	copy(buf[:], span.Low) // The first key shares no more with its predecessor than the bound does.
	if k.addFirst(l, l.seek(span.Low).at, &buf, span.High, n) {
		s.leaves.Ascend(first, func(bound string, l *leaf) bool {
			return bound == first || k.addFirst(l, 0, &buf, span.High, n)
		})
	}
}

// addFirst adds the keys from an offset on that are below high, until k has n. It reports whether more may follow.
func (k *Keys) addFirst(l *leaf, at int, buf *[maxKey]byte, high string, n int) bool {
	end := l.seek(high).at
	for at < end && len(k.List) < n {
		var key []byte
		key, at = l.decode(buf, at)
		k.add(key)
	}
	return at == int(l.n) && len(k.List) < n
}

// addLast adds the last n keys of l that are in span, in reverse. Unless hasLow is set, none is below the span.
func (k *Keys) addLast(l *leaf, span Span, n int, hasLow bool) {
	var space [leafSize / (entryHeader + 1)]int16
	entries, first, end := space[:0], 0, l.seek(span.High).at
	for at := 0; at < end; at = l.next(at) {
		entries = append(entries, int16(at))
	}
	if hasLow {
		first, _ = slices.BinarySearch(entries, int16(l.seek(span.Low).at))
	}
	first = max(first, len(entries)-n)
	if first >= len(entries) {
		return
	}
	var buf [maxKey]byte
	l.restore(&buf, entries[:first+1])
	for _, at := range entries[first:] {
		key, _ := l.decode(&buf, int(at))
		k.add(key)
	}
	slices.Reverse(k.List[len(k.List)-len(entries[first:]):])
}

// Shared returns the length of the common prefix of a and b.
func Shared(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}
