package load

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"weensydb/internal/base/quantity"
)

// sizes is a distribution of sizes. A key has the same size each time, so that
// what is read can be held against what was set.
type sizes struct {
	low, high int
	mean      int                   // about
	of        func(hash uint64) int // nil: low
}

// draw returns the size that belongs to a key, in bytes.
func (s *sizes) draw(key uint64) int {
	if s.of == nil {
		return s.low
	}
	return min(max(s.of(mix(key)), s.low), s.high)
}

const (
	maxKeySize   = 250     // of memcached and WeensyDB
	maxValueSize = 1 << 29 // of WeensyDB
	etcMaxValue  = 1 << 20 // less the key and some: memcached's default
	etc          = "etc"
)

// newKeySizes understands a size of keys that can tell n of them apart.
func newKeySizes(text string, n int) (sizes, error) {
	least := 1 + len(strconv.Itoa(max(n-1, 0))) // a letter and the number
	if text == etc {
		return sizes{low: least, high: maxKeySize, mean: 36, of: etcKey}, nil
	}
	s, err := parseSizes(text, least, maxKeySize)
	if err != nil {
		return s, fmt.Errorf("key size %s: %w", text, err)
	}
	return s, nil
}

func newValueSizes(text string) (sizes, error) {
	if text == etc {
		return sizes{low: 0, high: etcMaxValue - 1024, mean: 194, of: etcValue}, nil
	}
	s, err := parseSizes(text, 0, maxValueSize)
	if err != nil {
		return s, fmt.Errorf("value size %s: %w", text, err)
	}
	return s, nil
}

// parseSizes understands "100", "4Ki" and "10-1000".
func parseSizes(text string, least, most int) (s sizes, err error) {
	first, last, isRange := strings.Cut(text, "-")
	if !isRange {
		last = first
	}
	low, err1 := parseSize(first)
	high, err2 := parseSize(last)
	if err1 != nil || err2 != nil || low < least || high < low || high > most {
		return s, fmt.Errorf("must be %s, a number from %d to %d, or a range such as %d-%d", etc, least, most, least+10, least+20)
	}
	s = sizes{low: low, high: high, mean: (low + high) / 2}
	if span := uint64(high-low) + 1; span > 1 {
		s.of = func(hash uint64) int { return low + int(hash%span) }
	}
	return s, nil
}

func parseSize(text string) (int, error) {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return strconv.Atoi(text) // there are no fractions of a byte
	}
	n, err := quantity.Size(text)
	return int(min(n, math.MaxInt32)), err
}

// The ETC pool as Atikoglu and others fitted it ("Workload Analysis of a
// Large-Scale Key-Value Store", SIGMETRICS 2012, table 5): sizes of keys follow a
// generalized extreme value distribution, those of values a generalized Pareto
// distribution from 15 bytes on, and below that a table of their shares.

func etcKey(hash uint64) int {
	const location, scale, shape = 30.7984, 8.20449, 0.078688
	return int(location + scale*(math.Pow(-math.Log(unit(hash)), -shape)-1)/shape)
}

var etcSmall = [15]float64{
	0.00536, 0.00047, 0.17820, 0.09239, 0.00018, 0.02740, 0.00065, 0.00606,
	0.00023, 0.00837, 0.00837, 0.08989, 0.00092, 0.00326, 0.01980,
}

func etcValue(hash uint64) int {
	const scale, shape = 214.476, 0.348238
	u, below := unit(hash), 0.0
	for size, share := range etcSmall {
		if below += share; u < below {
			return size
		}
	}
	left := (1 - u) / (1 - below) // uniform again
	return len(etcSmall) + int(scale*(math.Pow(left, -shape)-1)/shape)
}

// unit makes a number between 0 and 1, and neither of them, of a hash.
func unit(hash uint64) float64 { return (float64(hash>>11) + 0.5) / (1 << 53) }

// mix scatters a number (SplitMix64; Steele, Lea, Flood 2014).
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
