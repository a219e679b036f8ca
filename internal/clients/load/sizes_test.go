package load

import (
	"math"
	"strings"
	"testing"
)

// shares returns how often each size comes among n keys, and the mean.
func shares(s sizes, n int) (share map[int]float64, mean float64) {
	share = map[int]float64{}
	for key := range uint64(n) {
		size := s.draw(key)
		share[size] += 1 / float64(n)
		mean += float64(size) / float64(n)
	}
	return share, mean
}

func near(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if math.Abs(got-want) > tolerance*want {
		t.Errorf("%s: %g, want %g", what, got, want)
	}
}

func TestFixedAndRange(t *testing.T) {
	const n = 100_000
	for text, want := range map[string]float64{"0": 0, "100": 100, "10-30": 20} {
		s, err := newValueSizes(text)
		if err != nil {
			t.Fatal(err)
		}
		share, mean := shares(s, n)
		near(t, text, mean, want, 0.01)
		for size := range share {
			if size < s.low || size > s.high {
				t.Errorf("%s: a size of %d", text, size)
			}
		}
		near(t, text+": the largest size", share[s.high], 1/float64(s.high-s.low+1), 0.1)
	}
}

// The expected figures are computed from the parameters of the paper, not drawn.
func TestETC(t *testing.T) {
	const n = 300_000
	values, _ := newValueSizes(etc)
	share, mean := shares(values, n)
	small := 0.0
	for size, p := range etcSmall {
		small += float64(size) * p
	}
	// The mean of a generalized Pareto distribution is its scale / (1 - shape); half
	// a byte is lost by rounding down.
	near(t, "mean of the values", mean, small+0.55845*(15+214.476/(1-0.348238)-0.5), 0.02)
	near(t, "values of 2 bytes", share[2], 0.17820, 0.02)
	near(t, "values of 11 bytes", share[11], 0.08989, 0.02)

	keys, _ := newKeySizes(etc, 1000)
	_, mean = shares(keys, n)
	// location + scale (Γ(1 - shape) - 1) / shape
	near(t, "mean of the keys", mean, 30.7984+8.20449*(math.Gamma(1-0.078688)-1)/0.078688-0.5, 0.01)
}

func TestSizesRefused(t *testing.T) {
	for _, text := range []string{"", "x", "-1", "5-", "9-5", "1-2-3", "ETC", "600000000"} {
		if _, err := newValueSizes(text); err == nil || !strings.Contains(err.Error(), "must be etc, a number from 0 to") {
			t.Errorf("%q: %v", text, err)
		}
	}
	if _, err := newKeySizes("6", 100_000); err != nil {
		t.Error(err)
	}
	for _, text := range []string{"5", "251", "5-100"} { // a letter and five digits
		if _, err := newKeySizes(text, 100_000); err == nil {
			t.Errorf("keys of %s bytes", text)
		}
	}
}
