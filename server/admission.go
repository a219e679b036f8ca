package server

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"weensydb/lockcheck"
	"weensydb/store"
)

// admission is the queue of requests that wait for buffer memory.
//
// A stalled upload looks like a healthy one until it has been given memory, so in a first-come
// queue a healthy client would wait for every stalled client ahead of it to be found out. Grants
// therefore rotate between three waiters: the oldest, which rules out starvation; the newest,
// which lets a client pass a backlog; and the one on the most proven connection, which has
// completed the most large requests. The last two are express lanes with one request each, so that
// a stream of stalled newcomers cannot keep the backlog from draining.
//
// Clients that keep returning as the newest would pass a healthy waiter until the whole backlog has
// drained. So every other grant of that lane goes to a sweep, which moves from the newest waiter
// towards the backlog, and starts over when it meets a stalled client.
//
// Waiters keep what they hold, such as the first half of a transaction, and could deadlock. So
// one request at a time gets the overdraft, and is granted all that it needs until it completes.
// It is never queued, so the waiters together hold no more than the limit.
type admission struct {
	waiting atomic.Int32 // len(queue)

	mu        lockcheck.Mutex // guards the rest, and the claims
	claims    map[*claim]struct{}
	queue     []*claim // by arrival
	queueHeld int64    // bytes held by the claims in queue
	arrivals  uint64
	grants    uint // selects the next waiter
	peak      int  // the longest that queue has been since it was last empty
	overdraft *claim
	express   [2]*claim // by lane
	sweeping  bool      // whether the sweep has the next turn in the newest lane
	swept     uint64    // the arrival that the sweep has reached; 0 starts it at the newest
	suspicion int       // reclaims, minus requests on unproven connections that waited their turn and completed
	timer     *time.Timer
}

// A claim represents a session that waits for memory, or holds some while it waits for its client.
type claim struct {
	wake      func()
	interrupt func() // ends a blocked write; nil if the driver never blocks

	granted atomic.Bool // need has been charged for the session
	revoked atomic.Bool // the session must release its memory

	need      int64  // bytes
	arrival   uint64 // orders the queue; 0 if no request has waited
	queued    time.Time
	suspicion int // admission.suspicion at arrival
	proven    uint8
	passed    bool // its last grant passed the queue, so its outcome says nothing about those in it

	usage
	since time.Time     // the last progress
	grace time.Duration // replaces the usual grace period; see backlogGraceLocked
}

// usage is what a session holds, and what keeps it from releasing that.
type usage struct {
	held  int64 // bytes
	pin   store.PinRef
	stall stall
}

// A demand is a session's request for need more bytes.
type demand struct {
	need, held int64
	proven     uint8
}

// enqueue has c granted what it demands, now or later, and woken.
func (b *Buffers) enqueue(c *claim, d demand) {
	b.mu.Lock()
	b.trackLocked(c)
	if c.arrival == 0 || d.held == 0 { // a request that waits again keeps its place
		b.arrivals++
		c.arrival, c.queued, c.suspicion, c.grace = b.arrivals, time.Now(), b.suspicion, 0
	}
	b.yieldLocked(c, d.held == 0)
	c.need, c.proven, c.usage = d.need, d.proven, usage{held: d.held}
	c.revoked.Store(false)
	c.granted.Store(b.overdraft == c)
	if b.overdraft == c {
		b.lent.Add(c.need)
		b.mu.Unlock()
		c.wake()
		return
	}
	if len(b.queue) == 0 {
		b.timer.Reset(busyInterval)
		b.peak = 0
	}
	i, _ := b.findLocked(c.arrival)
	b.queue = slices.Insert(b.queue, i, c)
	b.queueHeld += c.held
	b.peak = max(b.peak, len(b.queue))
	b.dispatchAndUnlock()
}

// withdraw forgets c, whose session holds no memory any more.
func (b *Buffers) withdraw(c *claim, completed bool) {
	b.mu.Lock()
	if i, found := b.findLocked(c.arrival); found {
		b.dequeueLocked(i)
	} else if c.granted.Swap(false) {
		b.refund(c.need)
	}
	if completed && c.arrival != 0 && c.proven == 0 && !c.passed {
		b.suspicion--
	}
	b.yieldLocked(c, true)
	delete(b.claims, c)
	b.dispatchAndUnlock()
}

// yieldLocked frees the express lane of c, and its overdraft if its request has finished.
func (b *Buffers) yieldLocked(c *claim, finished bool) {
	if i := slices.Index(b.express[:], c); i >= 0 {
		b.express[i] = nil
	}
	if finished && b.overdraft == c {
		b.overdraft = nil
	}
}

func (b *Buffers) findLocked(arrival uint64) (int, bool) {
	return slices.BinarySearchFunc(b.queue, arrival, func(c *claim, a uint64) int { return cmp.Compare(c.arrival, a) })
}

func (b *Buffers) dequeueLocked(i int) {
	b.queueHeld -= b.queue[i].held
	b.queue = slices.Delete(b.queue, i, i+1)
}

// dispatchAndUnlock grants what fits, releases mu, and wakes the sessions.
func (b *Buffers) dispatchAndUnlock() {
	var granted []*claim
	for len(b.queue) > 0 {
		i, lane := b.nextLocked()
		c := b.queue[i]
		if !b.take(c.need, b.admitLimit()) {
			// Above the limit, wait for running requests to release memory first.
			if b.overdraft != nil || b.lent.Load()-b.queueHeld > b.ceiling() {
				break
			}
			b.overdraft = c
			b.lent.Add(c.need)
		}
		if b.grants++; lane != oldestLane {
			b.express[lane] = c
		}
		b.dequeueLocked(i)
		if c.passed = lane == newestLane; c.passed {
			if b.sweeping {
				b.swept = c.arrival
			}
			b.sweeping = !b.sweeping
		}
		c.grace = b.backlogGraceLocked(c)
		c.granted.Store(true)
		granted = append(granted, c)
	}
	b.waiting.Store(int32(len(b.queue)))
	b.mu.Unlock()
	for _, c := range granted {
		c.wake()
	}
}

const (
	provenLane = iota
	newestLane
	oldestLane
	lanes
)

// nextLocked returns the index of the waiter whose turn it is.
func (b *Buffers) nextLocked() (i, lane int) {
	turn := b.grants % lanes
	if turn == provenLane && b.express[provenLane] == nil {
		if best := slices.MaxFunc(b.queue, func(x, y *claim) int { return cmp.Compare(x.proven, y.proven) }); best.proven > 0 {
			i, _ = b.findLocked(best.arrival)
			return i, provenLane
		}
	}
	if turn != oldestLane && b.express[newestLane] == nil && len(b.queue) > 1 {
		if i, _ = b.findLocked(b.swept + 1); b.sweeping && i > 1 {
			return i - 1, newestLane
		}
		return len(b.queue) - 1, newestLane
	}
	return 0, oldestLane
}
