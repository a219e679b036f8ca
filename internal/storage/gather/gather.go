// Package gather decides how long a batch waits for more requests: a batch of the write-ahead log, or
// a round of a cluster.
//
// Waiting helps in two cases, and only adds latency in all others:
//
//   - Clients run in lockstep: each sends its next request as soon as it has a reply. A batch that
//     started at once would miss them, and two groups would alternate forever, each waiting for two
//     batches. Such clients send faster during a wait than during a batch, and independent ones do
//     not. Batches keep waiting while that is so, and otherwise only a rare one tries it again.
//   - Requests are dense: they arrive so fast that the CPU time of a batch limits throughput.
//
// The length of a wait follows from the fsync and CPU time of a batch, not from the network's round trip.
package gather

import (
	"cmp"
	"time"
)

const (
	// cpuTime is about what a batch takes on CPUs that are not busy.
	cpuTime = 250 * time.Microsecond

	// Requests are dense if they have arrived at least this often, on average over the last period.
	denseInterval = 100 * time.Microsecond
	period        = 10 * time.Millisecond

	// If a batch with an fsync can be this fast, it waits for neither a network nor a slow disk.
	local = time.Millisecond

	maxBrief = 1500 * time.Microsecond
	maxCost  = 20 * time.Millisecond

	// maxBackoff keeps the share of independent requests that wait in vain below 1%.
	maxBackoff = 511
)

// A Policy learns from each batch. The zero value does not wait. It is not safe for concurrent use.
type Policy struct {
	last Batch

	took    time.Duration // a batch, on average
	fsync   time.Duration // likewise
	fastest time.Duration // of the recent batches with an fsync

	dense   bool
	elapsed time.Duration // of the current period
	served  int           // requests in it

	waits   bool    // the open batch is waiting for clients in lockstep, or has been
	backoff int     // after a wait in vain, the requests of all active clients pass so many times without another
	skips   float64 // what is left of backoff
}

// A Batch describes one that has ended.
type Batch struct {
	Requests int
	Active   int // the requests of all active clients, including those of this batch
	Waiting  int // those of Active that wait for the next batch

	Took   time.Duration
	After  time.Duration // the time between the end of the previous batch and of this one
	Synced bool          // it had an fsync
}

// Done learns from a batch.
func (p *Policy) Done(b Batch) {
	p.last = b
	p.took = average(p.took, b.Took)
	if b.Synced {
		aged := p.fastest + p.fastest/256
		p.fastest = min(b.Took, cmp.Or(aged, b.Took))
	}
	p.elapsed += b.After
	p.served += b.Requests
	if p.elapsed >= period {
		p.dense = p.served >= int(p.elapsed/denseInterval)
		p.elapsed, p.served = 0, 0
	}
}

// Synced takes the duration of an fsync.
func (p *Policy) Synced(took time.Duration) { p.fsync = average(p.fsync, took) }

// average limits the effect of a single stall.
func average(old, sample time.Duration) time.Duration {
	if old == 0 {
		return sample
	}
	return old + (min(sample, 4*old)-old)/4
}

// Took returns how long a batch takes, on average.
func (p *Policy) Took() time.Duration { return p.took }

// Target returns the number of requests that ends a wait: 90% of those of the active clients.
func (p *Policy) Target() int { return max(1, (p.last.Active*9+9)/10) }

// cost estimates how long a batch would take without a network.
func (p *Policy) cost() time.Duration { return min(p.took, p.fsync+2*cpuTime, maxCost) }

// brief returns how long a batch may wait to save CPU time, which is 0 unless requests are dense. It is
// longer on busy CPUs, which show in local batches that take much longer than the fastest.
func (p *Policy) brief() time.Duration {
	if !p.dense {
		return 0
	}
	wait := cpuTime
	if p.fastest < local {
		wait = max(wait, 3*(p.took-p.fastest))
	}
	return min(wait, maxBrief, p.cost())
}

// Gap returns how long after the start of a batch another may start beside it. With dense requests, local
// batches would only compete for the CPUs, so they overlap only during a stall.
func (p *Policy) Gap() time.Duration {
	if p.dense && p.fastest < local {
		return 2 * maxBrief
	}
	return 2 * p.brief()
}

// Wait returns how much longer a batch that is below its Target waits. waited is the time since its
// clients could begin to send, usually the end of the previous batch.
func (p *Policy) Wait(waited time.Duration) time.Duration {
	if patience := p.cost() + p.brief(); p.skips == 0 && waited < patience {
		p.waits = true
		return patience - waited
	}
	return max(0, p.brief()-waited)
}

// Start is called when a batch starts. waited is the time since the end of the previous one, or 0 if
// that has not ended, in which case any wait was in vain.
func (p *Policy) Start(requests int, waited time.Duration) {
	switch {
	case requests == 0: // a batch for the cluster's own needs says nothing about clients
	case !p.waits:
		p.skips = max(0, p.skips-float64(requests)/float64(max(1, p.last.Active, requests)))
	case p.gained(requests, waited):
		p.backoff /= 4
	default:
		p.backoff = min(8*p.backoff+1, maxBackoff)
		p.skips = float64(p.backoff)
	}
	p.waits = false
}

// gained reports whether requests arrived over 1.5 times as fast during a wait as during the last batch.
func (p *Policy) gained(requests int, waited time.Duration) bool {
	arrived := requests - max(1, p.last.Waiting) // the first request only begins the wait
	return waited > 0 && 2*time.Duration(arrived)*p.took > 3*time.Duration(p.last.Waiting)*waited
}
