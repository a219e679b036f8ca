// Package overload decides when a node refuses new requests: while replies are late and clients are giving up.
// A slow disk or link would otherwise work only for clients that have left, and their retries would keep it so.
package overload

import (
	"cmp"
	"sync/atomic"
	"time"

	"weensydb/internal/base/lockcheck"
)

const (
	// Clients are giving up for alertPeriod after minDepartures of them have left while replies were overdue.
	overdue       = 500 * time.Millisecond
	minDepartures = 3
	alertPeriod   = 30 * time.Second

	// A reply is late after the normal latency and tolerance, and as much again for every two seconds since a departure.
	tolerance = 25 * time.Millisecond
)

// Signals connects the Doors of a node to its front ends and its health check.
type Signals struct {
	WritersLeft, ReadersLeft atomic.Uint64 // clients that have given up waiting for a reply
	Overloads                atomic.Uint64 // requests that have found a Door shut, refused or not
}

// Departures returns WritersLeft or ReadersLeft.
func (s *Signals) Departures(writes bool) *atomic.Uint64 {
	if writes {
		return &s.WritersLeft
	}
	return &s.ReadersLeft
}

// A Door watches one log, or the reads or writes for one leader. It times one request at a time, the probe, and holds
// none. Times are those of a monotonic clock. It is safe for concurrent use.
type Door struct {
	Departures *atomic.Uint64 // from Signals

	probing atomic.Bool
	alert   atomic.Bool   // count has reached minDepartures
	seen    atomic.Uint64 // of Departures

	mu       lockcheck.Mutex // guards the rest, and all changes
	began    time.Duration   // when the probe did
	normal   time.Duration   // the shortest latency
	last     time.Duration   // that of the last probe
	count    uint64          // of recent departures while replies were overdue
	departed time.Duration   // the time of the last of those
}

// Probing reports whether there is a probe.
func (d *Door) Probing() bool { return d.probing.Load() }

// Begin reports whether a request that begins to wait is the probe. The caller then calls End or Cancel.
func (d *Door) Begin(now time.Duration) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.probing.Swap(true) {
		return false
	}
	d.began = now
	return true
}

// End reports that the probe has its result.
func (d *Door) End(now time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.probing.Swap(false) {
		d.last = now - d.began
		d.normal = min(d.last, cmp.Or(d.normal, d.last))
		d.countLocked(now)
	}
}

// Cancel reports that the probe waits for something else, such as a held key or an election.
func (d *Door) Cancel() { d.probing.Store(false) }

// Reset forgets the latency and the departures, which were those of another leader.
func (d *Door) Reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.Cancel()
	d.normal, d.last, d.count = 0, 0, 0
	d.seen.Store(d.Departures.Load())
}

// countLocked blames new departures on this Door if its replies are overdue.
func (d *Door) countLocked(now time.Duration) {
	if now-d.departed > alertPeriod {
		d.count = 0
	}
	total := d.Departures.Load()
	if fresh := total - d.seen.Swap(total); fresh > 0 && max(d.last, now-d.began) >= overdue {
		d.count += fresh
		d.departed = now
	}
	d.alert.Store(d.count >= minDepartures)
}

// Shut reports whether new requests should be refused. It reads the clock only if clients have left.
func (d *Door) Shut(clock func() time.Duration) bool {
	calm := !d.alert.Load() && d.seen.Load() == d.Departures.Load()
	if calm || !d.Probing() {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	now := clock()
	d.countLocked(now)
	limit := d.normal + tolerance + (now-d.departed)/(2*time.Second/tolerance)
	backlog := d.last > limit+overdue/2 // the next probe is probably behind a queue too
	return d.alert.Load() && (backlog || now-d.began > limit)
}
