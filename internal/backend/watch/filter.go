package watch

import (
	"hash/maphash"
	"maps"
	"slices"
	"sync/atomic"
)

const (
	filterWords = 512

	// maxLengths is the number of prefix lengths above which the trie alone is faster.
	maxLengths = 8

	// wholeKey is the length that stands for exact selectors.
	wholeKey = -1
)

// A filter is a Bloom filter. It rules out most unwatched keys with one hash for each length of
// prefix. It fits in the CPU's cache, whereas a trie of 1,000 prefixes costs several cache misses.
type filter struct {
	seed    maphash.Seed
	bits    [filterWords]atomic.Uint64
	lengths atomic.Pointer[[]int]

	// How many selectors have each bit and each length. Hub.mu guards them.
	bitCounts, lengthCounts map[int]int
}

func newFilter() *filter {
	f := &filter{seed: maphash.MakeSeed(), bitCounts: map[int]int{}, lengthCounts: map[int]int{}}
	f.lengths.Store(new([]int))
	return f
}

// mayMatch reports false only if no selector selects key. It takes no lock.
func (f *filter) mayMatch(key []byte) bool {
	lengths := *f.lengths.Load()
	if len(lengths) > maxLengths {
		return true
	}
	for _, n := range lengths {
		if n == wholeKey {
			n = len(key)
		} else if n > len(key) {
			break
		}
		word, a, b := f.place(key[:n])
		if bits := f.bits[word].Load(); bits>>a&(bits>>b)&1 != 0 {
			return true
		}
	}
	return false
}

// place returns the word of a key, and its two bits in that word.
func (f *filter) place(key []byte) (word, a, b uint64) {
	hash := maphash.Bytes(f.seed, key)
	return hash >> 12 % filterWords, hash >> 6 % 64, hash % 64
}

// count adds a selector with a delta of 1, and removes it with -1.
func (f *filter) count(s selector, delta int) {
	word, a, b := f.place([]byte(s.key))
	for _, bit := range [...]uint64{a, b} {
		if toggles(f.bitCounts, int(word*64+bit), delta) {
			f.bits[word].Store(f.bits[word].Load() ^ 1<<bit)
		}
	}
	length := len(s.key)
	if s.exact {
		length = wholeKey
	}
	if toggles(f.lengthCounts, length, delta) {
		f.lengths.Store(new(slices.Sorted(maps.Keys(f.lengthCounts))))
	}
}

// toggles adds delta to a count, and reports whether it has left or reached zero.
func toggles(counts map[int]int, key, delta int) bool {
	if counts[key] += delta; counts[key] == 0 {
		delete(counts, key)
		return true
	}
	return counts[key] == delta
}
