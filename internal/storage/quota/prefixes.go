package quota

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"sort"
)

// Prefixes finds the prefix of a name. Every insertion and eviction needs that, so it first compares one
// word of each prefix, and compares strings only among those whose words are equal.
type Prefixes struct {
	sorted []string
	common int      // how many bytes all begin with
	words  []uint64 // the next bytes of each
	first  []int    // for each, the first with the same word
}

// NewPrefixes takes a sorted list in which no prefix begins with another.
func NewPrefixes(sorted []string) Prefixes {
	p := Prefixes{sorted: sorted}
	if len(sorted) == 0 {
		return p
	}
	lowest, highest := sorted[0], sorted[len(sorted)-1]
	for p.common < len(lowest) && lowest[p.common] == highest[p.common] {
		p.common++
	}
	for _, prefix := range sorted {
		w := word([]byte(prefix[p.common:]))
		p.words = append(p.words, w)
		p.first = append(p.first, slices.Index(p.words, w))
	}
	return p
}

// word returns the first eight bytes of b, padded with zeros, as a number that sorts as they do.
func word(b []byte) uint64 {
	if len(b) >= 8 {
		return binary.BigEndian.Uint64(b)
	}
	var padded [8]byte
	copy(padded[:], b)
	return binary.BigEndian.Uint64(padded[:])
}

// Find returns the index of the prefix with which name begins. That can only be the last one that is not above name.
func (p *Prefixes) Find(name []byte) (index int, ok bool) {
	if len(p.sorted) == 0 || len(name) < p.common {
		return 0, false
	}
	w := word(name[p.common:])
	for n := len(p.words); n > 1; n -= n / 2 {
		// A branch would be mispredicted half of the time.
		_, below := bits.Sub64(w, p.words[index+n/2], 0)
		index += n / 2 * int(1-below)
	}
	if first := p.first[index]; first < index {
		later := p.sorted[first+1 : index+1]
		index = first + sort.Search(len(later), func(i int) bool { return later[i] > string(name) })
	}
	return index, HasPrefix(name, p.sorted[index])
}

// HasPrefix reports whether name begins with prefix.
func HasPrefix(name []byte, prefix string) bool {
	return len(name) >= len(prefix) && string(name[:len(prefix)]) == prefix
}
