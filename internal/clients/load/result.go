package load

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// A Result is what a load came to in some time. An operation that failed is in
// Failed alone: neither in the rate nor in the latencies.
type Result struct {
	Seconds    float64          `json:"seconds"`
	Operations int64            `json:"operations"`
	Rate       float64          `json:"operations_per_second"`
	Failed     int64            `json:"failed"`             // operations
	Misses     int64            `json:"misses"`             // keys that were not there; locks that others had
	Failures   map[string]int64 `json:"failures,omitempty"` // by what the server said
	Latency    Latency          `json:"latency_us"`
	ServerCPU  float64          `json:"server_cpu_us"`    // of one operation; 0: not known
	OwnCPU     float64          `json:"generator_cpu_us"` // likewise

	// DiskBytes is what the server wrote to disk per operation; 0: nothing, or not known.
	DiskBytes float64 `json:"disk_bytes,omitempty"`
}

// Latency has the percentiles of the operations' latencies, in µs.
type Latency struct {
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99.9"`
	Most float64 `json:"max"`
}

func newResult(t *tally, elapsed, own, server time.Duration) Result {
	h := t.latency
	at := func(percentile float64) float64 { return float64(h.ValueAtQuantile(percentile)) / 1e3 }
	r := Result{
		Seconds: elapsed.Seconds(), Operations: h.TotalCount(), Failed: t.failed, Misses: t.misses,
		Latency: Latency{h.Mean() / 1e3, at(50), at(90), at(99), at(99.9), float64(h.Max()) / 1e3},
	}
	if len(t.failures) > 0 {
		r.Failures = t.failures
	}
	if r.Operations > 0 {
		n := float64(r.Operations)
		r.Rate = n / r.Seconds
		r.ServerCPU = float64(server.Microseconds()) / n
		r.OwnCPU = float64(own.Microseconds()) / n
	}
	return r
}

// Sum adds the counts of results, and nothing else.
func Sum(results []Result) Result {
	sum := Result{Failures: map[string]int64{}}
	for _, r := range results {
		sum.Operations += r.Operations
		sum.Failed += r.Failed
		sum.Misses += r.Misses
		for text, n := range r.Failures {
			sum.Failures[text] += n
		}
	}
	return sum
}

// Explain lists the failures, the most frequent first.
func (r *Result) Explain() string {
	texts := slices.SortedFunc(maps.Keys(r.Failures), func(a, b string) int {
		return cmp.Or(cmp.Compare(r.Failures[b], r.Failures[a]), strings.Compare(a, b))
	})
	for i, text := range texts {
		texts[i] = fmt.Sprintf("%s (%d times)", text, r.Failures[text])
	}
	return strings.Join(texts, "; ")
}
