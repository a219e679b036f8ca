package main

import (
	"bytes"
	"testing"
)

func TestSieveInBlocks(t *testing.T) {
	mem := make([]byte, limit)
	sieve(mem, 0, block)
	for end := limit; end > block; end -= block {
		sieve(mem, end-block, end)
	}
	if count := bytes.Count(mem, []byte{prime}); count != 82025 {
		t.Errorf("%d primes below %d, want 82025", count, limit)
	}
}
