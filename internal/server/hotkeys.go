package server

import (
	"math/rand/v2"
	"strconv"
	"time"

	"weensydb/internal/backend/counters"
	"weensydb/internal/wire"
)

// nextSample returns the number of keys between two samples. It is random, so that every key has
// the same chance whatever the pattern of requests.
func nextSample() int { return rand.IntN(2*counters.SampleInterval - 1) }

// firstSample is nextSample for a new session. It is distributed like the remainder of an interval,
// so that short connections are sampled as often as long ones.
func firstSample() int { return min(nextSample(), nextSample()) }

// observeKey is called with each key that was executed in the session's op, and its outcome in res.
func (m *meter) observeKey(s *Session) {
	m.skip--
	if m.skip < 0 {
		m.recordKey(s)
	}
}

// followDetail makes observeKey skip no key while "stats detail" is on.
func (m *meter) followDetail() {
	if m.stats.detail.on.Load() {
		m.skip = 0
	}
}

func (m *meter) recordKey(s *Session) {
	detailed := m.stats.detail.on.Load()
	m.skip = 0
	if !detailed {
		m.skip = nextSample()
	}
	if !s.op.Op.OnItems() || s.req.Op == wire.Error { // not a request for an item
		return
	}
	if detailed {
		m.stats.detail.add(&s.op, s.res.Status)
	}
	if !detailed || rand.IntN(counters.SampleInterval) == 0 {
		m.stats.Hot.Add(s.op.Key, m.received)
	}
}

// hotKeyStats answers "stats hotkeys".
func (e *env) hotKeyStats(w rows) {
	keys, covered, _ := e.stats.Hot.Top(time.Since(epoch))
	w.stat("window_seconds", int64((covered+time.Second-1)/time.Second))
	w.stat("sample_interval", counters.SampleInterval)
	for i, k := range keys {
		prefix := strconv.Itoa(i+1) + ":"
		w.stat(prefix+"key", escape(string(k.Key)))
		w.stat(prefix+"requests", k.Samples*counters.SampleInterval)
	}
	w.end()
}
