package transport

import (
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend/counters"
)

func TestRoundTripIgnoresUnusableEchoes(t *testing.T) {
	for name, c := range map[string]struct {
		held       time.Duration
		newOrigin  uint64
		oldPeer    bool
		wantMicros uint64
	}{
		"usable":                  {held: time.Second, wantMicros: 3000},
		"held too long":           {held: time.Hour},
		"restart, earlier origin": {newOrigin: 1 << 50},
		"restart, later origin":   {newOrigin: 1 << 61},
		"version 0.4.0":           {oldPeer: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			own := &roundTripTimer{began: time.Now(), origin: 1 << 60}
			peer := &roundTripTimer{began: time.Now(), origin: 7}
			var out, back Report
			own.stamp(&out, time.Minute)
			time.Sleep(time.Millisecond)
			peer.observe(&out)
			time.Sleep(c.held)
			if !c.oldPeer {
				peer.stamp(&back, time.Minute)
			}
			if c.newOrigin != 0 {
				own = &roundTripTimer{began: time.Now(), origin: c.newOrigin}
			}
			time.Sleep(2 * time.Millisecond)
			own.observe(&back)
			var got counters.Distribution
			got.Add(&own.samples)
			if got.Micros != c.wantMicros {
				t.Errorf("%s: measured %d µs, want %d", name, got.Micros, c.wantMicros)
			}
		})
	}
}
