package transport

import (
	"sync/atomic"
	"time"

	"weensydb/internal/backend/counters"
)

// A roundTripTimer measures the round trip to a peer, as NTP does. Each Report has a timestamp. The peer
// returns it in its own next Report, increased by the time that it has held it. The clocks need not agree.
type roundTripTimer struct {
	began time.Time

	// origin is the timestamp of began. It is random, so that an echo for an earlier timer is out of range.
	origin uint64

	received atomic.Pointer[receivedStamp] // nil once it has been echoed
	samples  counters.Histogram
}

type receivedStamp struct {
	stamp uint64
	at    time.Time
}

// stamp completes a report that is about to be sent. It does not echo a timestamp that is older than maxHold,
// because the error from clock drift grows with that age.
func (t *roundTripTimer) stamp(r *Report, maxHold time.Duration) {
	r.Stamp = t.origin + uint64(time.Since(t.began))
	received := t.received.Swap(nil)
	if received == nil {
		return
	}
	if held := time.Since(received.at); held <= maxHold {
		r.Echo = received.stamp + uint64(held)
	}
}

// observe takes a report that has just arrived.
func (t *roundTripTimer) observe(r *Report) {
	now := time.Now()
	if r.Stamp != 0 {
		t.received.Store(&receivedStamp{r.Stamp, now})
	}
	sent, elapsed := time.Duration(r.Echo-t.origin), now.Sub(t.began)
	if r.Echo != 0 && 0 <= sent && sent <= elapsed {
		r.RoundTrip = max(elapsed-sent, 1)
		t.samples.Observe(elapsed-sent, 1)
	}
}

// RoundTrips returns the round-trip times to each peer, by its ID.
func (t *Transport) RoundTrips() map[uint64]counters.Distribution {
	all := map[uint64]counters.Distribution{}
	for id, l := range *t.links.Load() {
		var d counters.Distribution
		d.Add(&l.roundTrips.samples)
		all[id] = d
	}
	return all
}
