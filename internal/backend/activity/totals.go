package activity

import (
	"time"

	"weensydb/internal/backend/counters"
	"weensydb/internal/base/sys/rusage"
)

// Totals count from the start of a node's process. Compare turns two of them into rates and averages.
type Totals struct {
	Started    int64             `json:"started"` // in Unix nanoseconds; it identifies the process
	Uptime     time.Duration     `json:"uptime_ns"`
	CPU        time.Duration     `json:"cpu_ns"`
	Requests   uint64            `json:"requests"` // of its own clients
	Fsyncs     Timing            `json:"fsyncs"`
	RoundTrips map[uint64]Timing `json:"round_trips,omitempty"` // by the ID of the peer
	HotWindow  int64             `json:"hot_window"`            // the number of the window of HotKey.Recent
}

// A Timing is the number and the total duration of some events.
type Timing struct {
	Count  uint64 `json:"count"`
	Micros uint64 `json:"us"`
}

func totalsOf(db *counters.DB, started time.Time) *Totals {
	user, system, _ := rusage.CPU() // 0 on a system that does not report it
	t := &Totals{Started: started.UnixNano(), Uptime: time.Since(started), CPU: user + system}
	for _, n := range db.Server.Commands {
		t.Requests += n
	}
	if db.Log != nil {
		t.Fsyncs = timingOf(db.Log.Syncs)
	}
	return t
}

// SetRoundTrips adds the measurements of a member of a cluster.
func (t *Totals) SetRoundTrips(byPeer map[uint64]counters.Distribution) {
	t.RoundTrips = map[uint64]Timing{}
	for id, d := range byPeer {
		t.RoundTrips[id] = timingOf(d)
	}
}

func timingOf(d counters.Distribution) Timing {
	t := Timing{Micros: d.Micros}
	for _, n := range d.Counts {
		t.Count += n
	}
	return t
}

// millisSince returns the average duration of the events after old, or nil if there were none.
func (t Timing) millisSince(old Timing) *float64 {
	events := increase(old.Count, t.Count)
	if events == 0 {
		return nil
	}
	return new(increase(old.Micros, t.Micros) / events / 1000)
}

// increase is 0 if a counter has fallen.
func increase(old, current uint64) float64 { return float64(current - min(old, current)) }
