package h2

import "time"

const (
	// maxStreams is how many streams a client may have open, besides those that are parked.
	maxStreams = 1000

	// minSpare is the fewest streams that a client may add to those that the server has opened.
	minSpare = 32

	// tolerance is how much longer than two round trips the acknowledgment of a probe may take.
	tolerance = 100 * time.Millisecond

	// probeInterval is the least time between two probes.
	probeInterval = 50 * time.Millisecond
)

// A streamLimit decides how many streams a client may have open.
//
// When the CPU is saturated, requests queue in the socket, where the server cannot see their age. A client that
// cancels a call may send another, so that queue grows until every call is answered too late. The limit keeps
// the queue short, and makes further calls wait in the client, where giving up costs the server nothing.
//
// The acknowledgment of a SETTINGS frame passes through the same queue, so such a frame serves as a probe. If it is
// late, the spare streams fall to half of those that were opened in the time that it was allowed, which still
// fills a round trip. They grow again with each probe that has hardly waited.
type streamLimit struct {
	spare     int // streams beyond the open ones
	parked    int
	announced int
	highest   int // of all announced limits, since the client may not have seen the latest

	unacknowledged int // SETTINGS frames
	probing, late  bool
	probeSent      time.Time     // or when opened was last reset
	opened         int           // streams since then
	roundTrip      time.Duration // negative until the first acknowledgment
}

// newStreamLimit returns the limit of a connection whose first SETTINGS frame announces maxStreams.
func newStreamLimit(now time.Time) streamLimit {
	return streamLimit{
		spare: maxStreams, announced: maxStreams, highest: maxStreams,
		unacknowledged: 1, probing: true, probeSent: now, roundTrip: -1,
	}
}

func (l *streamLimit) wanted(open int) int { return min(open+l.spare, l.parked+maxStreams) }

// isStale reports whether the limit has changed so much that the client should be told.
func (l *streamLimit) isStale(open int) bool {
	change := l.wanted(open) - l.announced
	return max(change, -change) >= l.spare/4
}

// next returns the limit, and whether to send it now in a SETTINGS frame.
func (l *streamLimit) next(now time.Time, open int) (limit int, due bool) {
	l.checkProbe(now)
	if !l.probing && now.Sub(l.probeSent) > time.Second {
		l.probeSent, l.opened = now, 0 // a client that seldom calls is not probed, since it may also seldom read
	}
	busy := l.opened >= minSpare || l.spare < maxStreams
	probe := busy && l.unacknowledged == 0 && now.Sub(l.probeSent) >= probeInterval
	if !probe && !l.isStale(open) {
		return l.announced, false
	}
	if probe {
		l.probing, l.late = true, false
		l.probeSent, l.opened = now, 0
	}
	l.unacknowledged++
	l.announced = l.wanted(open)
	l.highest = max(l.highest, l.announced)
	return l.announced, true
}

// checkProbe lowers the limit as soon as the probe is late.
func (l *streamLimit) checkProbe(now time.Time) {
	delay, bound := now.Sub(l.probeSent), 2*l.roundTrip+tolerance
	if !l.probing || l.late || l.roundTrip < 0 || delay <= bound {
		return
	}
	l.late = true
	inTime := int(int64(l.opened) * int64(bound) / int64(delay))
	l.spare = max(minSpare, min(l.spare, inTime)/2)
}

// acknowledge handles the acknowledgment of a SETTINGS frame, and reports whether one was expected.
func (l *streamLimit) acknowledge(now time.Time) bool {
	if l.unacknowledged == 0 {
		return false
	}
	l.unacknowledged--
	l.checkProbe(now)
	if !l.probing {
		return true
	}
	l.probing = false
	delay := now.Sub(l.probeSent)
	if l.roundTrip < 0 || delay < l.roundTrip {
		l.roundTrip = delay
	}
	if l.spare == minSpare { // the limit cannot shorten the delay, so the route may have become longer
		l.roundTrip += (delay - l.roundTrip) / 32
	}
	if delay <= 2*l.roundTrip+tolerance/4 {
		l.spare = min(maxStreams, l.spare+l.spare/8)
	} else if l.spare < maxStreams { // a queue then drains, and a longer route is learned at minSpare
		l.spare = max(minSpare, l.spare-l.spare/32)
	}
	return true
}
