package load

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// A tally is what a worker has seen since it was last asked.
type tally struct {
	latency  *hdrhistogram.Histogram // of the operations that succeeded, in ns
	failed   int64                   // operations
	misses   int64                   // keys that were not there, locks that others had
	failures map[string]int64        // by what the server said
}

const (
	quickest    = time.Microsecond // latencies below that are not told apart
	slowest     = time.Minute      // nor above that
	maxFailures = 20               // kinds of them
)

func newTally() *tally {
	return &tally{latency: hdrhistogram.New(int64(quickest), int64(slowest), 3), failures: map[string]int64{}}
}

// add counts an operation, and its latency in ns.
func (t *tally) add(latency int64, failed bool) {
	if failed {
		t.failed++
		return
	}
	// It is within the bounds, so there is no error.
	t.latency.RecordValue(min(max(latency, int64(quickest)), int64(slowest)))
}

// fail counts a failure. A server that says something else each time does not
// fill the memory.
func (t *tally) fail(text string) {
	if _, known := t.failures[text]; !known && len(t.failures) >= maxFailures {
		text = "others"
	}
	t.failures[text]++
}

// merge adds what another worker has seen.
func (t *tally) merge(more *tally) {
	t.latency.Merge(more.latency)
	t.failed += more.failed
	t.misses += more.misses
	for text, n := range more.failures {
		t.failures[text] += n
	}
}
