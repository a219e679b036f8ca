package server

import (
	"math"
	"slices"
	"strings"
	"time"

	"weensydb/internal/counters"
	"weensydb/internal/direct"
)

func (h host) Counters() (counters.Server, time.Time) { return h.s.Counters(), h.s.env.stats.started }

func (h host) HotKeys() (keys []direct.HotKey, window time.Duration) {
	top, window := h.s.env.stats.hot.top(time.Since(epoch))
	for _, k := range top {
		keys = append(keys, direct.HotKey{Key: k.key, Requests: k.samples * sampleInterval})
	}
	return keys, window
}

func (h host) SlowLog() (entries []direct.SlowEntry, threshold time.Duration) {
	slow := &h.s.env.stats.slow
	for e, n := slow.upTo(math.MaxInt); n > 0; e, n = slow.upTo(n - 1) {
		entries = append(entries, direct.SlowEntry{
			Number: n, Ended: time.UnixMilli(e.time), Duration: e.ended - e.arrived, FsyncWait: e.ended - e.executed,
			Requests: e.size(), Commands: strings.Split(e.commands(), ","), Key: slices.Clone(e.key[:e.keyLen]), Remote: e.addr, User: e.user,
		})
	}
	return entries, h.s.env.slowThreshold()
}
