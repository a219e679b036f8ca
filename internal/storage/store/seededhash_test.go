package store

import (
	"testing"

	"weensydb/internal/testutil"
)

// A seededHash is a hash of keys that is the same in every run. What a full Table evicts or refuses
// depends on its hash, so a test of that would otherwise give another result each time.
type seededHash uint64

// newSeededHash returns the hash for TEST_SEED. Tables that must place keys differently pass different numbers.
func newSeededHash(t *testing.T, number uint64) seededHash {
	return seededHash(mix(mix(testutil.Seed(t)) + number))
}

func (h seededHash) Hash(key []byte) uint64 {
	sum := uint64(h)
	for _, b := range key {
		sum = (sum ^ uint64(b)) * 0x100000001b3 // FNV-1a
	}
	return mix(sum)
}

// mix is the finalizer of SplitMix64. The stripe and the tag are the lowest and highest bits of a hash,
// so both must depend on the whole key.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
