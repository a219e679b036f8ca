package remote

import (
	"math"
	"testing"
	"time"
)

func TestExptime(t *testing.T) {
	const unix, days30 = 1_800_000_000, 2_592_000
	const maxRelative = days30 * time.Second
	now := time.Unix(unix, 0)
	for ttl, want := range map[time.Duration]int64{
		0: 0, 1: 1, time.Second: 1, time.Second + 1: 2,
		maxRelative: days30, maxRelative + 1: unix + days30 + 1, 2 * maxRelative: unix + 2*days30,
		(math.MaxInt32 - unix) * time.Second: math.MaxInt32,
		(1<<32 - unix) * time.Second:         1 << 32,
		math.MaxInt64:                        unix + 9_223_372_037,
	} {
		if got, err := Exptime(ttl, now); got != want || err != nil {
			t.Errorf("%v: %d, %v, want %d", ttl, got, err, want)
		}
	}
	for _, ttl := range []time.Duration{-1, math.MinInt64} {
		if got, err := Exptime(ttl, now); err == nil {
			t.Errorf("%v: %d, want an error", ttl, got)
		}
	}
}
