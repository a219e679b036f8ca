package counters

import (
	"cmp"
	"hash/maphash"
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/internal/base/lockcheck"
)

// SampleInterval is the average number of keys per sample.
const SampleInterval = 100

const (
	hotWindow     = 30 * time.Second // the current window and the previous one are reported
	hotBuckets    = 128              // per window, of two slots each
	hotShown      = 20
	hotMinSamples = 3 // fewer are likely to be chance
)

// HotKeys estimates which keys are sampled most often. A key competes for one of the two slots
// of its bucket. A newcomer wears down the smaller count with a probability that falls as that
// count grows, so frequent keys keep their slots and counts are never too high.
type HotKeys struct {
	mu      lockcheck.Mutex
	since   time.Duration // the start or the last reset, since Epoch
	window  int64         // the number of the current window
	windows [2][hotBuckets][2]HotKey
}

// A HotKey is a key and how often it was sampled.
type HotKey struct {
	Key     []byte
	Samples int
	Recent  int // set by Top: those of the Samples that are in the current window
}

var hotSeed = maphash.MakeSeed()

// Add records a sample. now counts from Epoch.
func (h *HotKeys) Add(key []byte, now time.Duration) {
	i := maphash.Bytes(hotSeed, key) % hotBuckets
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advanceLocked(now)
	bucket := &h.windows[h.window%2][i]
	weakest := &bucket[0]
	for i := range bucket {
		slot := &bucket[i]
		if string(slot.Key) == string(key) {
			slot.Samples++
			return
		}
		if slot.Samples < weakest.Samples {
			weakest = slot
		}
	}
	switch {
	case weakest.Samples <= 1:
		weakest.Key, weakest.Samples = append(weakest.Key[:0], key...), 1
	case rand.IntN(weakest.Samples) == 0:
		weakest.Samples--
	}
}

// advanceLocked empties the windows that have become too old.
func (h *HotKeys) advanceLocked(now time.Duration) {
	window := int64(now / hotWindow)
	for w := max(h.window+1, window-1); w <= window; w++ {
		clear(h.windows[w%2][:])
		h.window = w
	}
}

// Clear discards all samples.
func (h *HotKeys) Clear(now time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.since = now
	clear(h.windows[:])
}

// Top returns the hottest keys, hottest first, the time that their samples cover, and the number of the current window.
func (h *HotKeys) Top(now time.Duration) (keys []HotKey, covered time.Duration, window int64) {
	samples, recent := map[string]int{}, map[string]int{}
	h.mu.Lock()
	h.advanceLocked(now)
	window = h.window
	covered = now - max(h.since, time.Duration(h.window-1)*hotWindow)
	for w := range h.windows {
		for i := range h.windows[w] {
			for _, slot := range h.windows[w][i] {
				samples[string(slot.Key)] += slot.Samples
				if int64(w) == h.window%2 {
					recent[string(slot.Key)] += slot.Samples
				}
			}
		}
	}
	h.mu.Unlock()
	for key, n := range samples {
		if n >= hotMinSamples {
			keys = append(keys, HotKey{[]byte(key), n, recent[key]})
		}
	}
	slices.SortFunc(keys, func(a, b HotKey) int { return cmp.Or(b.Samples-a.Samples, slices.Compare(a.Key, b.Key)) })
	return keys[:min(len(keys), hotShown)], covered, window
}
