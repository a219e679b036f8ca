package cluster

import "weensydb/internal/cluster/transport"

// skewSamples is how many reports give a clock offset.
const skewSamples = 8

// unbounded is larger than any clock offset, in ms.
const unbounded = 1 << 60

// An offset is the range in which the difference between a peer's clock and this node's lies, in ms. A report
// has been under way for an unknown part of its round trip.
type offset struct{ low, high int64 }

// offsetOf returns what a report proves, if it has arrived when this node's clock showed now.
func offsetOf(r *transport.Report, now int64) offset {
	low := r.Clock - now
	if r.RoundTrip == 0 {
		return offset{low, unbounded}
	}
	return offset{low, low + r.RoundTrip.Milliseconds()}
}

// offset returns the range that all recent reports allow. They contradict each other after a clock step.
func (p *peerView) offset() offset {
	if len(p.offsets) == 0 {
		return offset{}
	}
	all := p.offsets[0]
	for _, o := range p.offsets[1:] {
		all = offset{max(all.low, o.low), min(all.high, o.high)}
	}
	return offset{all.low, max(all.low, all.high)}
}

// aheadOf returns the smallest difference between two clocks that their offsets prove, in ms.
func (o offset) aheadOf(other offset) int64 {
	return min(max(0, o.low-other.high), o.high-other.low)
}
