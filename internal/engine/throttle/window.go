package throttle

import (
	"slices"
	"time"
)

const (
	// The window holds what the log completes in shortDelay, or in latencyFactor times its latency if
	// that is longer. Unless clients are giving up, it is relaxedFactor times as large, because large
	// batches use a disk better.
	shortDelay    = 250 * time.Millisecond
	latencyFactor = 3
	relaxedFactor = 4

	// initialRate is assumed until the log has shown more, in bytes a second. A fast log does so within
	// one batch, while a slow one would need long for a larger first window.
	initialRate = 128 << 10

	// pipelineSlack is how far the requests behind an admitted one may exceed the window, in bytes. Each would
	// otherwise wait for its own turn, and those of a follower would be sent again.
	pipelineSlack = 32 << 10

	// The time of a write counts as latency if at most lightBytes are before it and behind it. The smallest
	// window ensures that, and is used for it at most once in probeInterval.
	minWindow     = 4 << 10
	lightBytes    = 2 * minWindow
	probeInterval = 10 * time.Second

	// sampleBytes is the most that is written between two samples.
	sampleBytes = 16 << 10
)

// A window measures the log, and says how many unfinished bytes it may have. Offsets count the bytes of
// all writes so far.
type window struct {
	samples  []sample // oldest first
	finished int64    // an offset

	latency time.Duration // of a write without a queue
	rate    float64       // in bytes a second
	hurried bool          // clients are giving up

	probing bool      // until a write has been alone in the log
	probed  time.Time // when that last began
}

func newWindow() window { return window{rate: initialRate} }

// A sample is a write whose duration is measured.
type sample struct {
	barrier uint64
	began   time.Time
	end     int64 // its offset
	ahead   int64 // the unfinished bytes when it began, with its own
	size    int64 // its own
}

// busyDelay returns the duration from which a write has probably been in a queue.
func (w *window) busyDelay() time.Duration { return max(shortDelay, latencyFactor*w.latency) }

// target returns how long a write should stay in the log.
func (w *window) target() time.Duration {
	if w.hurried {
		return w.busyDelay()
	}
	return relaxedFactor * w.busyDelay()
}

// size returns the window in bytes.
func (w *window) size() int64 {
	if w.probing {
		return minWindow
	}
	return max(minWindow, int64(w.rate*w.target().Seconds()))
}

// unfinished returns how many of the bytes before an offset the log is still working on. It omits those
// after the last sample once that has finished, so that a full window always has a sample to wait for.
func (w *window) unfinished(written int64) int64 {
	if len(w.samples) == 0 {
		return 0
	}
	return written - w.finished
}

// begin adds a sample for a write of size bytes that ends at an offset.
func (w *window) begin(barrier uint64, end, size int64, now time.Time) {
	if len(w.samples) == 0 {
		w.finished = end - size
	}
	w.samples = append(w.samples, sample{barrier: barrier, began: now, end: end, ahead: end - w.finished, size: size})
}

// finish removes the samples up to a barrier, and reports whether there were any. It learns only from the
// last, because the others may have shared its batch.
func (w *window) finish(stable uint64, written int64, now time.Time) bool {
	n := 0
	for n < len(w.samples) && w.samples[n].barrier <= stable {
		n++
	}
	if n == 0 {
		return false
	}
	last := w.samples[n-1]
	w.samples = slices.Delete(w.samples, 0, n)
	behind := written - last.end // these may have shared its fsync too
	light := max(last.ahead-last.size, behind) <= lightBytes
	w.finished = last.end
	w.learn(last.ahead, max(now.Sub(last.began), time.Microsecond), light, now)
	return true
}

// learn takes the time in which the log has finished so many bytes.
func (w *window) learn(bytes int64, took time.Duration, light bool, now time.Time) {
	if light || took < w.latency {
		w.latency = took
	}
	if light {
		w.probing = false
	}
	switch rate := float64(bytes) / took.Seconds(); {
	case took > w.target():
		w.rate = rate
		w.probe(now)
	case rate > w.rate:
		w.rate = rate
	case took > w.busyDelay(): // rate is right if the log was busy, and too low if its latency has risen
		w.rate = min(w.rate, 2*rate)
	}
}

// probe empties the log, unless it has done so recently. Only that tells whether writes are late because of a
// queue, or because the latency has risen. In the second case, a smaller window would not help.
func (w *window) probe(now time.Time) {
	if now.Sub(w.probed) >= probeInterval {
		w.probing = true
		w.probed = now
	}
}
