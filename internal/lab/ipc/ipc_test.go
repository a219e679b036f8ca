package ipc

import (
	"math"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// The clock of Windows advances every 0.5 to 15.6 ms.
func TestCoarseClock(t *testing.T) {
	const cost = 20 * time.Microsecond
	for _, tick := range []time.Duration{1, 500 * time.Microsecond, 15625 * time.Microsecond} {
		for _, count := range []int{0, 1, 100, 257, 8193} {
			var now time.Duration
			p := prober{
				roundTrip: func(request, reply []byte) error {
					now += cost
					copy(reply, request)
					return nil
				},
				clock: func() time.Duration {
					now += time.Microsecond
					return now.Truncate(tick)
				},
			}
			var r Result
			err := p.sample(t.Context(), Config{Size: 8, Count: count, Duration: 1, Timeout: testutil.Timeout}, &r, func() {})
			deviation := max(math.Abs(r.Median-float64(cost)), math.Abs(r.P99-float64(cost)))
			if err != nil || deviation > float64(cost)/10 {
				t.Errorf("tick %v, count %d: %+v, %v", tick, count, r, err)
			}
		}
	}
}
