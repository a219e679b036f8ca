// Package keyset implements a compact sorted set of keys. The keys are front-coded in leaves, which have no pointers
// for the garbage collector to follow, and a directory finds the leaves.
package keyset

import (
	"slices"
	"sort"
	"unsafe"
)

// A Set holds keys of 1 to 250 bytes within a Span, and ignores all others. Only calls of Read may be concurrent.
type Set struct {
	Span
	leaves directory // The first bound is Low.
}

// New returns an empty Set.
func New(span Span) *Set {
	s := &Set{Span: span}
	s.leaves.insert(slot{}, span.Low, new(leaf))
	return s
}

// Bytes returns the memory of s.
func (s *Set) Bytes() int64 { return s.leaves.bytes }

// borrow returns b as a string that must not be kept.
func borrow(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Add adds a key.
func (s *Set) Add(key []byte) {
	for s.Has(key) {
		at := s.leaves.find(borrow(key))
		if s.leaves.leaf(at).add(borrow(key)) {
			return
		}
		bound, right := s.leaves.leaf(at).split()
		s.leaves.insert(slot{at.group, at.leaf + 1}, bound, right)
	}
}

// AddAll is Add for several keys. It first finds the leaves of a batch, so that the waits for their memory overlap.
func (s *Set) AddAll(keys [][]byte) {
	var leaves [8]*leaf
	for batch := range slices.Chunk(keys, len(leaves)) {
		for i, key := range batch {
			leaves[i] = nil
			if s.Has(key) {
				leaves[i] = s.leaves.leaf(s.leaves.find(borrow(key)))
			}
		}
		split := make([]*leaf, 0, len(leaves))
		for i, key := range batch {
			if l := leaves[i]; l != nil && (slices.Contains(split, l) || !l.add(borrow(key))) {
				s.Add(key)
				split = append(split, l)
			}
		}
	}
}

// Remove removes a key. A leaf that is then nearly empty passes its keys to the previous one.
func (s *Set) Remove(key []byte) {
	if !s.Has(key) {
		return
	}
	place := s.leaves.find(borrow(key))
	l := s.leaves.leaf(place)
	if !l.remove(borrow(key)) || l.n >= leafSize/8 || place == (slot{}) {
		return
	}
	s.leaves.remove(place)
	var buf [maxKey]byte
	for at := 0; at < int(l.n); {
		key, at = l.decode(&buf, at)
		s.Add(key)
	}
}

// Cut gives up the last leaf, or the first one, and narrows the Span. The Set must have another leaf.
func (s *Set) Cut(first bool) {
	if first {
		s.leaves.remove(slot{})
		s.Low = s.leaves.bound(slot{})
	} else {
		s.High = s.leaves.bound(s.leaves.last())
		s.leaves.remove(s.leaves.last())
	}
}

// Keys is a list of keys in one buffer, which may have further bytes.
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
	d := &s.leaves
	if reverse {
		for at := d.find(span.High); ; at = d.previous(at) {
			isLast := d.bound(at) <= span.Low
			k.addLast(d.leaf(at), span, n-len(k.List), isLast)
			if isLast || len(k.List) == n {
				return
			}
			d.leaf(d.previous(at)).prefetch()
		}
	}
	at := d.find(span.Low)
	k.addFirst(d.leaf(at), d.leaf(at).seek(span.Low).at, span.Low, n)
	for len(k.List) < n && at != d.last() && d.bound(d.next(at)) < span.High {
		at = d.next(at)
		d.leaf(at).prefetch()
		k.addFirst(d.leaf(at), 0, "", n)
	}
	isBeyond := func(i int) bool { return string(k.Data[k.List[i].Start:k.List[i].End]) >= span.High }
	if last := len(k.List) - 1; last >= 0 && isBeyond(last) {
		k.List = k.List[:sort.Search(last, isBeyond)]
	}
}

// addFirst adds the keys of l from an offset on, until k has n. low begins with the bytes that the first one shares.
func (k *Keys) addFirst(l *leaf, at int, low string, n int) {
	data, list := k.Data, k.List // Local variables need no write barrier.
	for previous := low; at < int(l.n) && len(list) < n; at = l.next(at) {
		start := len(data)
		data = append(data, previous[:l.b[at]]...)
		data = append(data, l.b[at+entryHeader:l.next(at)]...)
		list = append(list, Extent{int32(start), int32(len(data))})
		previous = borrow(data[start:])
	}
	k.Data, k.List = data, list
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
