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
// A wait is limited by the fsync and CPU time of a batch, whatever the network adds to that.
package gather

import "time"

const (
	// cpuTime is about what a batch takes on CPUs that are not busy.
	cpuTime = 250 * time.Microsecond

	// Requests are dense if they arrive at least this often.
	denseInterval = 100 * time.Microsecond

	maxBrief = 1500 * time.Microsecond
	maxCost  = 20 * time.Millisecond

	// maxBackoff keeps the share of independent requests that wait in vain below 1%.
	maxBackoff = 511
)

// A Policy learns from each batch. The zero value does not wait. It is not safe for concurrent use.
type Policy struct {
	expected int // the requests of all active clients
	during   int // those of them that arrived during the last batch

	// Averages:
	took     time.Duration // a batch
	fsync    time.Duration
	interval time.Duration // between two requests

	fastest time.Duration // of the recent batches

	// After a wait in vain, backoff times the expected requests pass without another.
	waits   bool // the next batch has waited for clients in lockstep
	backoff int
	skips   float64 // what is left of backoff
}

// Done is called when a batch has ended. It takes the number of requests of all active clients, how many of
// those wait for the next batch, and the duration of the one that has ended.
func (p *Policy) Done(active, waiting int, took time.Duration) {
	p.expected, p.during = active, waiting
	p.took = average(p.took, took)
	p.interval = average(p.interval, took/time.Duration(max(1, p.expected)))
	p.fastest = min(took, p.fastest+p.fastest/256+time.Microsecond)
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

// Target returns the number of requests that ends a wait: 90% of those expected.
func (p *Policy) Target() int { return max(1, (p.expected*9+9)/10) }

// cost estimates how long a batch would take without a network.
func (p *Policy) cost() time.Duration { return min(p.took, p.fsync+2*cpuTime, maxCost) }

// Brief returns how long a batch may wait to save CPU time, which is 0 unless requests are dense. It is
// longer on busy CPUs, which show in batches that take much longer than the fastest.
func (p *Policy) Brief() time.Duration {
	if p.interval > denseInterval {
		return 0
	}
	contention := min(3*(p.took-p.fastest), maxBrief)
	return min(max(cpuTime, contention), p.cost())
}

// Wait returns how much longer a batch that is below its Target waits. waited is the time since its
// clients could begin to send, usually the end of the previous batch.
func (p *Policy) Wait(waited time.Duration) time.Duration {
	if patience := p.cost() + p.Brief(); p.skips == 0 && waited < patience {
		p.waits = true
		return patience - waited
	}
	return max(0, p.Brief()-waited)
}

// Start is called when a batch starts. waited is the time since the end of the previous one, or 0 if
// that has not ended.
func (p *Policy) Start(requests int, waited time.Duration) {
	switch {
	case requests == 0: // a batch for the cluster's own needs says nothing about clients
	case !p.waits:
		p.skips = max(0, p.skips-float64(requests)/float64(max(1, p.expected, requests)))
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
	arrived := requests - p.during
	return waited > 0 && 2*time.Duration(arrived)*p.took > 3*time.Duration(p.during)*waited
}
