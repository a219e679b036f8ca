package load

import (
	"fmt"
	"slices"
	"strings"
)

// A Sample is the same quantity in each round.
type Sample []float64

// SampleOf takes a quantity from each result.
func SampleOf(results []Result, quantity func(Result) float64) Sample {
	s := make(Sample, len(results))
	for i, r := range results {
		s[i] = quantity(r)
	}
	return s
}

// Median returns the median, or 0 if there is nothing.
func (s Sample) Median() float64 {
	if len(s) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(s))
	n := len(sorted)
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}

// Ratios divides round by round: what disturbs a round disturbs both. A round that
// only one of them has does not count.
func (s Sample) Ratios(by Sample) Sample {
	n := min(len(s), len(by))
	r := make(Sample, n)
	for i := range n {
		r[i] = s[i] / by[i]
	}
	return r
}

// Show returns the median, with the least and the most in brackets if there are
// several, and nothing of nothing.
func (s Sample) Show(decimals int) string {
	if len(s) == 0 {
		return ""
	}
	median := Number(s.Median(), decimals)
	if len(s) < 2 {
		return median
	}
	return fmt.Sprintf("%s (%s to %s)", median, Number(slices.Min(s), decimals), Number(slices.Max(s), decimals))
}

// Number formats f with a comma behind each thousand.
func Number(f float64, decimals int) string {
	whole, fraction, _ := strings.Cut(fmt.Sprintf("%.*f", decimals, f), ".")
	for i := len(whole) - 3; i > 0; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if fraction != "" {
		fraction = "." + fraction
	}
	return whole + fraction
}
