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

	backoff int // how many waits a failed one suppresses
	skips   int // of those, how many are left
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

// Patience returns how long after the end of a batch the next one may wait for its Target.
func (p *Policy) Patience() time.Duration {
	if p.skips > 0 {
		return p.Brief()
	}
	return max(p.Brief(), p.lockstep())
}

// lockstep is less than the 0.8 fsyncs in which independent clients would reach the Target.
func (p *Policy) lockstep() time.Duration { return min(p.fsync*2/3, maxPatience) }

// Started is called when a batch starts that did not have its Target from the beginning. waited is
// the time since the end of the previous one.
func (p *Policy) Started(requests int, waited time.Duration) {
	switch {
	case p.skips > 0:
		p.skips--
	case requests >= p.Target() && waited <= p.lockstep():
		p.backoff /= 2
	default:
		p.backoff = min(4*p.backoff+1, maxBackoff)
		p.skips = p.backoff
	}
}
