package bandwidth

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/replica/limp"
)

func TestMeter(t *testing.T) {
	const peer, leader, term, fast = 2, 3, 7, 100_000_000
	for name, c := range map[string]struct {
		toLeader int // bytes per second
		distance time.Duration
		cutOffIn uint64
	}{
		"as fast":           {fast, 0, 0},
		"slower but usable": {2 * usableBandwidth, 0, 0},
		"thin":              {50_000, 0, term},
		"blocked":           {1, 0, term},
		"distant":           {50_000, 100 * time.Millisecond, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			rates := map[uint64]int{peer: fast, leader: c.toLeader}
			call := func(ctx context.Context, id uint64, request []byte) error {
				chans.Sleep(ctx, time.Duration(len(request))*time.Second/time.Duration(rates[id]))
				return ctx.Err()
			}
			m := NewMeter(time.Second, call, func(uint64) time.Duration { return c.distance })
			go m.Run(t.Context())
			synctest.Wait()
			m.Request(limp.Measurement{Peer: peer, Leader: leader, Term: term})
			time.Sleep(2 * time.Second)
			if got := m.Current(); got.ToPeer < fast*99/100 || got.ToPeer > fast || got.CutOffIn != c.cutOffIn {
				t.Errorf("%s: got %+v", name, got)
			}
			time.Sleep(2 * probeInterval * time.Second)
			if got := m.Current(); got != (Sample{}) {
				t.Errorf("%s: the result does not expire: %+v", name, got)
			}
		})
	}
}
