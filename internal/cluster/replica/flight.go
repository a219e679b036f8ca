package replica

import (
	"encoding/binary"
	"slices"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/gather"
)

// Limits of the rounds in flight.
const (
	// From pacedFlights on, rounds start at even intervals, maxFlights/2 of them in the time that one
	// takes. With only a limit, they would start in a burst, and then none for a round trip.
	pacedFlights = 16
	maxFlights   = 64

	maxFlightBytes = 2 * group.RoundBytes
)

// flights are the rounds that have started and not completed.
type flights struct {
	rounds    []round // oldest first
	bytes     int
	arrivals  int64
	confirmed uint64        // the last round whose ReadIndex has returned
	landed    time.Duration // when the last round completed

	syncedAt time.Duration

	policy  gather.Policy // it learns from entries and rounds of reads alike
	waiting bool          // the open round has something to do
	since   time.Duration // when that began
}

func (f *flights) empty() bool { return len(f.rounds) == 0 }

// last returns the round that started last. There is one.
func (f *flights) last() *round { return &f.rounds[len(f.rounds)-1] }

// reading reports whether the last round waits for a ReadIndex.
func (f *flights) reading() bool {
	return !f.empty() && !f.last().isEntry && f.last().number > f.confirmed
}

func (f *flights) full() bool { return len(f.rounds) >= maxFlights || f.bytes >= maxFlightBytes }

// wait returns how much longer the open round waits, unless a round completes or its arrivals reach the
// target. A round of reads has no fsync to share, and so no target.
func (f *flights) wait(d demand, now time.Duration) time.Duration {
	var wait time.Duration
	short := d.entry && d.arrivals < int64(f.policy.Target())
	// A round in flight has to complete before its clients can return, so time counts half meanwhile.
	waited := (now - f.since) / 2
	switch {
	case d.urgent:
	case short && f.empty():
		wait = f.policy.Wait(now - f.landed)
	case short:
		wait = 2 * f.policy.Wait(waited)
	case !f.empty():
		wait = 2 * (f.policy.Brief() - waited)
	}
	if len(f.rounds) >= pacedFlights {
		wait = max(wait, f.last().started+f.policy.Took()/(maxFlights/2)-now)
	}
	return wait
}

// synced takes the end of the leader's own write, which may have waited for the one before.
func (f *flights) synced(saved, now time.Duration) {
	f.policy.Synced(now - max(saved, f.syncedAt))
	f.syncedAt = now
}

// start adds a round that has been sealed.
func (f *flights) start(sealed round, now time.Duration) {
	f.policy.Start(int(sealed.arrivals), now-f.landed)
	f.waiting = false
	sealed.started, sealed.size, sealed.data = now, len(sealed.data), nil
	f.rounds = append(f.rounds, sealed)
	f.bytes += sealed.size
	f.arrivals += sealed.arrivals
}

// advanceRound starts the open round when it is due. It returns its next deadline.
func (r *Replica) advanceRound() time.Duration {
	if !r.leading() || r.transfer != nil && r.transfer.requested {
		return never
	}
	f := &r.lead.flights
	if f.full() {
		r.rounds.wakeAt.Store(0)
		return never
	}
	if !f.waiting {
		r.rounds.wakeAt.Store(1)
		if !r.demanded() {
			return never
		}
		f.waiting, f.since = true, r.now
	}
	r.rounds.wakeAt.Store(int64(f.policy.Target()))
	if wait := f.wait(r.rounds.demand(), r.now); wait > 0 {
		return r.now + wait
	}
	r.rounds.wakeAt.Store(1)
	r.propose()
	return never
}

// readContext identifies the last round in flight.
func (l *leadership) readContext() []byte {
	context := binary.BigEndian.AppendUint64(make([]byte, 0, 16), l.term)
	return binary.BigEndian.AppendUint64(context, l.flights.last().number)
}

// confirmed takes the result of a ReadIndex. The Table needs no wait for that index, since it is
// ahead of the log.
func (r *Replica) confirmed(context []byte) {
	if !r.leading() || binary.BigEndian.Uint64(context) != r.lead.term {
		return
	}
	f := &r.lead.flights
	f.confirmed = max(f.confirmed, binary.BigEndian.Uint64(context[8:]))
	r.complete(0)
}

// completeEntry completes the oldest entry in flight, which has been committed. That also confirms
// the rounds of reads before it.
func (r *Replica) completeEntry() {
	r.complete(1 + slices.IndexFunc(r.lead.flights.rounds, func(sealed round) bool { return sealed.isEntry }))
}

// complete completes the oldest n rounds, and the confirmed rounds of reads that follow them.
func (r *Replica) complete(n int) {
	f := &r.lead.flights
	for n < len(f.rounds) && f.rounds[n].number <= f.confirmed && (!f.rounds[n].isEntry || r.config.Without == 11) {
		n++
	}
	if n == 0 {
		return
	}
	last := f.rounds[n-1]
	f.policy.Done(int(f.arrivals+r.rounds.arrivals.Load()), r.now-last.started)
	for _, sealed := range f.rounds[:n] {
		f.bytes -= sealed.size
		f.arrivals -= sealed.arrivals
	}
	f.rounds, f.landed = slices.Delete(f.rounds, 0, n), r.now
	r.counts.Rounds += uint64(n)
	r.rounds.complete(last.number)
}
