package overload

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestDoor(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name          string
		normal, stall time.Duration // the latency before and during the departures
		departures    uint64
		pause, delay  time.Duration // afterwards, and of the last probe
		shut          bool
	}{
		{"overload", ms, time.Second, 3, 0, 50 * ms, true},
		{"patient clients", ms, time.Minute, 0, 0, time.Minute, false},
		{"two departures", ms, time.Second, 2, 0, time.Second, false},
		{"impatient clients of a log that keeps up", ms, 400 * ms, 1000, 0, 400 * ms, false},
		{"replies are in time again", ms, time.Second, 3, 0, 20 * ms, false},
		{"distant nodes", 300 * ms, time.Second, 3, 0, 320 * ms, false},
		{"the tolerance grows", ms, time.Second, 3, 20 * time.Second, 250 * ms, false},
		{"but has a limit", ms, time.Second, 3, 20 * time.Second, 300 * ms, true},
		{"the alert ends", ms, time.Second, 3, alertPeriod, time.Second, false},
	} {
		d := Door{Departures: new(atomic.Uint64)}
		var now time.Duration
		probe := func(took time.Duration, departures uint64) {
			d.Begin(now)
			now += took
			d.Departures.Add(departures)
			d.End(now)
		}
		probe(c.normal, 0)
		probe(c.stall, c.departures)
		probe(c.normal, 0)
		d.Begin(now + c.pause)
		clock := func() time.Duration { return now + c.pause + c.delay }
		if d.Shut(clock) != c.shut {
			t.Errorf("%s: Shut is not %t", c.name, c.shut)
		}
		if d.Cancel(); d.Shut(clock) {
			t.Errorf("%s: the door stays shut although nothing waits", c.name)
		}
	}
}
