//go:build linux

package rival

import (
	"math"
	"math/rand/v2"
	"sort"
)

// ZipfSkew is the exponent of Zipf, that of YCSB.
const ZipfSkew = 0.99

// Zipf returns a function that draws keys from 0 to n-1. Key 0 is the most popular.
func Zipf(r *rand.Rand, n int) func() uint64 {
	sums := make([]float64, n) // of the weights of all keys up to this one
	sum := 0.0
	for i := range sums {
		sum += math.Pow(float64(i+1), -ZipfSkew)
		sums[i] = sum
	}
	return func() uint64 {
		return uint64(min(sort.SearchFloat64s(sums, r.Float64()*sum), len(sums)-1))
	}
}
