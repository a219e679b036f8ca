package server

import (
	"cmp"
	"hash/maphash"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"weensydb/lockcheck"
	"weensydb/store"
	"weensydb/wire"
)

const (
	sampleInterval = 100              // keys per sample, on average
	hotWindow      = 30 * time.Second // the current window and the previous one are reported
	hotBuckets     = 128              // per window, of two slots each
	hotShown       = 20
	hotMinSamples  = 3 // fewer are likely to be chance
)

// nextSample returns the number of keys between two samples. It is random, so that every key has
// the same chance whatever the pattern of requests.
func nextSample() int { return rand.IntN(2*sampleInterval - 1) }

// firstSample is nextSample for a new session. It is distributed like the remainder of an interval,
// so that short connections are sampled as often as long ones.
func firstSample() int { return min(nextSample(), nextSample()) }

// observeKey is called with each key that was executed in op, and its outcome in res.
func (s *Session) observeKey() {
	if s.meter.skip--; s.meter.skip < 0 {
		s.recordKey()
	}
}

// followDetail makes observeKey skip no key while "stats detail" is on.
func (s *Session) followDetail() {
	if s.env.stats.detail.on.Load() {
		s.meter.skip = 0
	}
}

func (s *Session) recordKey() {
	stats := &s.env.stats
	detailed := stats.detail.on.Load()
	if s.meter.skip = 0; !detailed {
		s.meter.skip = nextSample()
	}
	if s.op.Op >= store.Flush || s.req.Op == wire.Error { // not a request for an item
		return
	}
	if detailed {
		stats.detail.add(&s.op, s.res.Status)
	}
	if !detailed || rand.IntN(sampleInterval) == 0 {
		stats.hot.add(s.op.Key, s.meter.received)
	}
}

// hotKeys estimates which keys are sampled most often. A key competes for one of the two slots
// of its bucket. A newcomer wears down the smaller count with a probability that falls as that
// count grows, so frequent keys keep their slots and counts are never too high.
type hotKeys struct {
	mu      lockcheck.Mutex
	since   time.Duration // the start or the last reset, since epoch
	window  int64         // the number of the current window
	windows [2][hotBuckets][2]hotKey
}

type hotKey struct {
	key     []byte
	samples int
}

var hotSeed = maphash.MakeSeed()

func (h *hotKeys) add(key []byte, now time.Duration) {
	i := maphash.Bytes(hotSeed, key) % hotBuckets
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advanceLocked(now)
	bucket := &h.windows[h.window%2][i]
	weakest := &bucket[0]
	for i := range bucket {
		slot := &bucket[i]
		if string(slot.key) == string(key) {
			slot.samples++
			return
		}
		if slot.samples < weakest.samples {
			weakest = slot
		}
	}
	switch {
	case weakest.samples <= 1:
		weakest.key, weakest.samples = append(weakest.key[:0], key...), 1
	case rand.IntN(weakest.samples) == 0:
		weakest.samples--
	}
}

// advanceLocked empties the windows that have become too old.
func (h *hotKeys) advanceLocked(now time.Duration) {
	window := int64(now / hotWindow)
	for w := max(h.window+1, window-1); w <= window; w++ {
		clear(h.windows[w%2][:])
		h.window = w
	}
}

func (h *hotKeys) clear(now time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.since = now
	clear(h.windows[:])
}

// top returns the hottest keys, hottest first, and the time that their samples cover.
func (h *hotKeys) top(now time.Duration) (keys []hotKey, covered time.Duration) {
	samples := map[string]int{}
	h.mu.Lock()
	h.advanceLocked(now)
	covered = now - max(h.since, time.Duration(h.window-1)*hotWindow)
	for w := range h.windows {
		for i := range h.windows[w] {
			for _, slot := range h.windows[w][i] {
				samples[string(slot.key)] += slot.samples
			}
		}
	}
	h.mu.Unlock()
	for key, n := range samples {
		if n >= hotMinSamples {
			keys = append(keys, hotKey{[]byte(key), n})
		}
	}
	slices.SortFunc(keys, func(a, b hotKey) int { return cmp.Or(b.samples-a.samples, slices.Compare(a.key, b.key)) })
	return keys[:min(len(keys), hotShown)], covered
}

func (s *Session) hotKeyStats() {
	s.efforts = 0 // it looks at every slot
	keys, covered := s.env.stats.hot.top(time.Since(epoch))
	s.stat("window_seconds", int64((covered+time.Second-1)/time.Second))
	s.stat("sample_interval", sampleInterval)
	for i, k := range keys {
		prefix := strconv.Itoa(i+1) + ":"
		s.stat(prefix+"key", escape(string(k.key)))
		s.stat(prefix+"requests", k.samples*sampleInterval)
	}
}
