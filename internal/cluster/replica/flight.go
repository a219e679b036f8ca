package replica

import (
	"encoding/binary"
	"slices"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/gather"
)

// Limits of the rounds in flight.
const (
	// From pacedFlights on, rounds start at even intervals, maxFlights/2 of them in the time that one
	// takes. With only a limit, they would start in a burst, and then none for a round trip.
	pacedFlights = 16
	maxFlights   = 64

	// maxFlightBytes is also how much Raft sends to a follower ahead of its acknowledgments.
	maxFlightBytes = 4 * group.RoundBytes
)

// flights are the rounds that have started and not completed.
type flights struct {
	rounds    []round // oldest first
	bytes     int
	arrivals  int64
	active    int64         // see gather.Batch; the maximum since the last start, because one fsync can complete many rounds in turn
	confirmed uint64        // the last round whose ReadIndex has returned
	landed    time.Duration // when the last round completed

	policy gather.Policy // it learns from entries and rounds of reads alike
}

func (f *flights) empty() bool { return len(f.rounds) == 0 }

// last returns the round that started last. There is one.
func (f *flights) last() *round { return &f.rounds[len(f.rounds)-1] }

// reading reports whether the last round waits for a ReadIndex.
func (f *flights) reading() bool {
	return !f.empty() && !f.last().isEntry && f.last().number > f.confirmed
}

func (f *flights) full() bool { return len(f.rounds) >= maxFlights || f.bytes >= maxFlightBytes }

// gap returns how long after the last round in flight the next may start.
func (f *flights) gap(d demand) time.Duration {
	var gap time.Duration
	if !d.urgent {
		gap = f.policy.Gap()
	}
	if len(f.rounds) >= pacedFlights {
		gap = max(gap, f.policy.Took()/(maxFlights/2))
	}
	return gap
}

// gather returns how much longer the open round waits for its target. A round of reads has no fsync to
// share, and so no target.
func (f *flights) gather(d demand, now time.Duration) time.Duration {
	switch {
	case !d.entry, d.urgent, d.arrivals >= int64(f.policy.Target()):
		return 0
	case f.empty():
		return f.policy.Wait(now - f.landed)
	}
	return 2 * f.policy.Wait((now-f.last().started)/2) // doubled, to cover a round that is slower than the average
}

// start adds a round that has been sealed.
func (f *flights) start(sealed round, now time.Duration) {
	var waited time.Duration
	if f.empty() {
		waited = now - f.landed
	}
	f.policy.Start(int(sealed.arrivals), waited)
	sealed.started, sealed.size, sealed.data = now, len(sealed.data), nil
	f.bytes += sealed.size
	sealed.queued = f.bytes
	f.rounds = append(f.rounds, sealed)
	f.arrivals += sealed.arrivals
	f.active = 0
}

// land removes the oldest n rounds. waiting is the number of arrivals in the open round.
func (f *flights) land(n int, waiting int64, now time.Duration) {
	f.active = max(f.active, f.arrivals+waiting)
	last := &f.rounds[n-1]
	batch := gather.Batch{Active: int(f.active), Waiting: int(waiting), Took: now - last.started, After: now - f.landed, Synced: last.isEntry}
	for _, sealed := range f.rounds[:n] {
		f.bytes -= sealed.size
		f.arrivals -= sealed.arrivals
		batch.Requests += int(sealed.arrivals)
	}
	f.policy.Done(batch)
	f.rounds, f.landed = slices.Delete(f.rounds, 0, n), now
}

// advanceRound starts the open round when it is due. It returns its next deadline.
func (r *Replica) advanceRound() time.Duration {
	if !r.leading() || r.transfer != nil && r.transfer.requested {
		return never
	}
	f := &r.lead.flights
	r.rounds.wakeAt.Store(0)
	if f.full() {
		return never
	}
	if !f.empty() {
		if due := f.last().started + f.gap(r.rounds.demand()); r.now < due {
			return due
		}
	}
	r.rounds.wakeAt.Store(1)
	if !r.demanded() {
		return never
	}
	r.rounds.wakeAt.Store(int64(f.policy.Target()))
	if wait := f.gather(r.rounds.demand(), r.now); wait > 0 {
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
	for n < len(f.rounds) && f.rounds[n].number <= f.confirmed && !f.rounds[n].isEntry {
		n++
	}
	if n == 0 {
		return
	}
	last := f.rounds[n-1].number
	f.land(n, r.rounds.arrivals.Load(), r.now)
	r.counts.Rounds += uint64(n)
	r.rounds.complete(last)
}
