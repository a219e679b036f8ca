package client

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestAlarm: an alarm rings exactly when it is due, whatever its timer was started for.
func TestAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := make(chan bool, 2)
		a := &alarm{ring: ring}
		for _, earlier := range []time.Duration{time.Second, time.Minute, time.Hour} {
			began := time.Now()
			a.set(began.Add(earlier))
			a.cancel()
			a.set(began.Add(time.Minute))
			if <-ring; time.Since(began) != time.Minute {
				t.Errorf("after an alarm of %v, one of a minute rang after %v", earlier, time.Since(began))
			}
		}
		a.set(time.Now().Add(time.Second))
		a.cancel()
		if time.Sleep(2 * time.Hour); len(ring) > 0 {
			t.Error("it rang twice, or although it was off")
		}
	})
}
