package server

import (
	"math/rand/v2"
	"strconv"
	"time"

	"weensydb/internal/counters"
	"weensydb/internal/storeop"
	"weensydb/wire"
)

// nextSample returns the number of keys between two samples. It is random, so that every key has
// the same chance whatever the pattern of requests.
func nextSample() int { return rand.IntN(2*counters.SampleInterval - 1) }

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
	if !storeop.Of(s.op.Op).OnItems() || s.req.Op == wire.Error { // not a request for an item
		return
	}
	if detailed {
		stats.detail.add(&s.op, s.res.Status)
	}
	if !detailed || rand.IntN(counters.SampleInterval) == 0 {
		stats.Hot.Add(s.op.Key, s.meter.received)
	}
}

func (s *Session) hotKeyStats() {
	s.efforts = 0 // it looks at every slot
	keys, covered := s.env.stats.Hot.Top(time.Since(epoch))
	s.stat("window_seconds", int64((covered+time.Second-1)/time.Second))
	s.stat("sample_interval", counters.SampleInterval)
	for i, k := range keys {
		prefix := strconv.Itoa(i+1) + ":"
		s.stat(prefix+"key", escape(string(k.Key)))
		s.stat(prefix+"requests", k.Samples*counters.SampleInterval)
	}
}
