package cluster

import (
	"slices"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/transport"
)

// This file gives the node's engine.TrustedClock the time of a quorum, so that no single clock expires items.

// startClock is called before the first report can arrive.
func (n *Node) startClock() {
	if trusted := n.config.Trusted; trusted != nil {
		trusted.AwaitQuorum()
		n.shareClock(&n.view.membership)
	}
}

func (n *Node) shareClock(m *group.Membership) {
	if trusted := n.config.Trusted; trusted != nil {
		alone := len(m.Voters) == 1 && m.Votes(n.identity.Node)
		trusted.Share(!alone)
	}
}

// compareClocks takes the clock of a peer's report.
func (n *Node) compareClocks(from uint64, r *transport.Report) {
	trusted := n.config.Trusted
	if trusted == nil {
		return
	}
	elapsed := time.Since(n.began).Milliseconds()
	own := n.config.Now().UnixMilli() - elapsed
	n.view.noteClock(from, offsetOf(r, elapsed))
	if o, known := n.view.quorumTime(n.identity.Node, offset{own, own}, n.config.reportCutoff()); known {
		trusted.Confine(elapsed+o.low, elapsed+o.high)
	}
}

func (v *view) noteClock(from uint64, o offset) {
	v.mu.Lock()
	defer v.mu.Unlock()
	p := v.peer(from)
	p.clocks = append(p.clocks[max(0, len(p.clocks)+1-skewSamples):], o)
}

// quorumTime returns a time that the clocks of a quorum have reached, and one that those of a quorum have not
// passed. Both are offsets from the monotonic clock, as is own. It reports false unless a quorum has been
// heard since cutoff.
func (v *view) quorumTime(self uint64, own offset, cutoff time.Time) (offset, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	var lows, highs []int64
	for _, id := range v.membership.Voters {
		o := own
		if id != self {
			p := v.peer(id)
			if len(p.clocks) == 0 || p.heard.Before(cutoff) {
				continue
			}
			o = enclosing(p.clocks)
		}
		lows, highs = append(lows, o.low), append(highs, o.high)
	}
	quorum := len(v.membership.Voters)/2 + 1
	if len(lows) < quorum {
		return offset{}, false
	}
	slices.Sort(lows)
	slices.Sort(highs)
	return offset{lows[len(lows)-quorum], highs[quorum-1]}, true
}

// enclosing returns the range of a peer's clock over its recent reports. A step thus counts only once all of them
// show it, and so does a report that was misjudged because this process was paused.
func enclosing(offsets []offset) offset {
	all := offset{offsets[0].low, -unbounded}
	for _, o := range offsets {
		all.low = min(all.low, o.low)
		if o.high != unbounded {
			all.high = max(all.high, o.high)
		}
	}
	if all.high < offsets[len(offsets)-1].low { // no round trip bounds the latest report
		all.high = unbounded
	}
	return all
}
