// Package gather decides how long a batch waits for more requests: a batch of the write-ahead log, or
// a round of a cluster.
//
// Waiting helps in two cases, and only adds latency in all others:
//
//   - Requests arrive so fast that the CPU time of a batch limits throughput. A batch then waits
//     briefly.
//   - Clients run in lockstep: each sends its next request as soon as it has a reply. A batch that
//     started at once would miss them, and two groups would alternate forever, each waiting for two
//     fsyncs. A batch then waits for a part of an fsync.
//
// A batch never waits for the length of a network round trip.
package gather

import "time"

const (
	// brief is about the CPU time of a batch.
	brief = 250 * time.Microsecond

	// Requests are dense if they arrive at least this often.
	denseInterval = 50 * time.Microsecond

	maxPatience = 20 * time.Millisecond

	// maxBackoff keeps the batches that independent clients lose to a probe below 1%.
	maxBackoff = 255
)

// A Policy learns from each batch. The zero value does not wait. It is not safe for concurrent use.
type Policy struct {
	expected int           // requests of all active clients
	took     time.Duration // a batch, on average
	fsync    time.Duration // on average

	probing bool // the next batch waits for clients in lockstep
	backoff int  // how many batches start without such a wait, after one has failed
	skips   int  // of those, how many are left
}

// Done takes the duration of a batch, and the number of its requests plus those that arrived meanwhile.
// The batch alone would not do, because two groups of equal size would then never merge.
func (p *Policy) Done(requests int, took time.Duration) {
	p.expected = requests
	p.took = average(p.took, took)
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

// Brief returns how long a batch may wait to save CPU time.
func (p *Policy) Brief() time.Duration {
	if p.took > time.Duration(p.expected)*denseInterval {
		return 0
	}
	return min(p.took, brief)
}

// Wait returns how much longer a batch that is below its Target waits. waited is the time since its
// clients could begin to send, usually the end of the previous batch.
func (p *Policy) Wait(waited time.Duration) time.Duration {
	patience := p.Brief()
	if p.skips == 0 && waited < p.lockstep() {
		p.probing = true
		patience = max(patience, p.lockstep())
	}
	return max(0, patience-waited)
}

// lockstep is less than the 0.8 fsyncs in which independent clients would reach the Target. Clients in
// lockstep that need longer are treated as independent.
func (p *Policy) lockstep() time.Duration { return min(p.fsync*2/3, maxPatience) }

// Start is called when a batch starts. waited is the time since the end of the previous one.
func (p *Policy) Start(requests int, waited time.Duration) {
	switch {
	case !p.probing:
		p.skips = max(0, p.skips-1)
	case requests >= p.Target() && waited <= p.lockstep():
		p.backoff /= 2
	default:
		p.backoff = min(4*p.backoff+1, maxBackoff)
		p.skips = p.backoff
	}
	p.probing = false
}
