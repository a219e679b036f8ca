// Package testutil provides seeds, ports, polling, fake servers and child processes
// to the tests of all packages.
package testutil

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
)

// DefaultSeed returns the environment variable TEST_SEED, or 1 if it is not set.
func DefaultSeed() uint64 {
	text := cmp.Or(os.Getenv("TEST_SEED"), "1")
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil || seed == 0 {
		panic(fmt.Sprintf("TEST_SEED=%q is not a positive integer", text))
	}
	return seed
}

// Seed logs and returns the DefaultSeed.
func Seed(t testing.TB) uint64 {
	t.Helper()
	t.Logf("TEST_SEED=%d", DefaultSeed())
	return DefaultSeed()
}

var (
	sharedMu sync.Mutex // guards shared
	shared   = rand.New(rand.NewPCG(DefaultSeed(), 0))
)

// N returns a number in [0, n) from a seeded stream that all goroutines share.
func N[T ~int | ~int64 | ~uint8](n T) T {
	sharedMu.Lock()
	defer sharedMu.Unlock()
	return T(shared.Int64N(int64(n)))
}

// FlagSeed logs and returns the value of a flag -seed, or a new seed if that is 0.
func FlagSeed(t testing.TB, seed uint64) uint64 {
	t.Helper()
	seed = cmp.Or(seed, rand.Uint64()>>16)
	t.Logf("reproduce with -run '^%s$' -seed %d", t.Name(), seed)
	return seed
}
