package admission

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/storage/store"
)

// A waitQueue holds the requests that wait for buffer memory.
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
type waitQueue struct {
	waiting atomic.Int32 // len(queue)

	mu        lockcheck.Mutex // guards the rest, and the claims
	claims    map[*Claim]struct{}
	queue     []*Claim // by arrival
	queueHeld int64    // bytes held by the claims in queue, and see addWaitingBytes
	arrivals  uint64
	grants    uint // selects the next waiter
	peak      int  // the longest that queue has been since it was last empty
	overdraft *Claim
	express   [2]*Claim // by lane
	sweeping  bool      // whether the sweep has the next turn in the newest lane
	swept     uint64    // the arrival that the sweep has reached; 0 starts it at the newest
	suspicion int       // reclaims, minus requests on unproven connections that waited their turn and completed
	timer     *time.Timer
}

// A Claim represents a session, call or connection that waits for memory, or holds some while it waits for its client.
type Claim struct {
	Wake      func() // called after a grant or a revocation; it must not block
	Interrupt func() // ends a blocked write; nil if the driver never blocks
	meter     *Meter // of the connection of a call, or nil

	granted atomic.Bool // need has been charged for the session
	revoked atomic.Bool // the session must release its memory

	need      int64  // bytes
	arrival   uint64 // orders the queue; 0 if no request has waited
	queued    time.Time
	suspicion int // waitQueue.suspicion at arrival
	proven    uint8
	passed    bool // its last grant passed the queue, so its outcome says nothing about those in it

	Usage
	since time.Time     // the last progress
	grace time.Duration // replaces the usual grace period; see backlogGraceLocked
}

// Usage is what a session holds, and what keeps it from releasing that.
type Usage struct {
	Held  int64 // bytes
	Pin   store.PinRef
	Stall Stall
}

// A Demand is a session's request for Need more bytes.
type Demand struct {
	Need, Held int64
	Proven     uint8 // how many large requests its connection has completed
	booked     bool  // see book
}

// Granted reports whether the memory that c waits for has been charged.
func (c *Claim) Granted() bool { return c.granted.Load() }

// Collect takes over the memory that was granted, and returns its size.
func (c *Claim) Collect() int64 {
	c.granted.Store(false)
	return c.need
}

// Revoked reports whether the owner of c must release its memory.
func (c *Claim) Revoked() bool { return c.revoked.Load() }

// Acknowledge clears Revoked.
func (c *Claim) Acknowledge() { c.revoked.Store(false) }

// Enqueue has c granted what it demands, now or later, and woken.
func (b *Budget) Enqueue(c *Claim, d Demand) {
	b.mu.Lock()
	b.trackLocked(c)
	if c.arrival == 0 || d.Held == 0 && !d.booked { // a request that waits again keeps its place
		b.arriveLocked(c)
	}
	b.yieldLocked(c, d.Held == 0)
	c.need, c.proven, c.Usage = d.Need, d.Proven, Usage{Held: d.Held}
	c.revoked.Store(false)
	c.granted.Store(b.overdraft == c)
	if b.overdraft == c {
		b.lent.Add(c.need)
		b.mu.Unlock()
		c.Wake()
		return
	}
	if len(b.queue) == 0 {
		b.timer.Reset(busyInterval)
		b.peak = 0
	}
	i, _ := b.findLocked(c.arrival)
	b.queue = slices.Insert(b.queue, i, c)
	b.queueHeld += c.Held
	b.peak = max(b.peak, len(b.queue))
	b.dispatchAndUnlock()
}

func (b *Budget) arriveLocked(c *Claim) {
	b.arrivals++
	c.arrival, c.queued, c.suspicion, c.grace = b.arrivals, time.Now(), b.suspicion, 0
}

// book gives c its place in the order of the queue ahead of Enqueue.
func (b *Budget) book(c *Claim) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.arrival == 0 {
		b.arriveLocked(c)
	}
}

// addWaitingBytes counts what a call holds while it waits for its turn to queue. It is no running request,
// so the queue must not wait for it to release that.
func (b *Budget) addWaitingBytes(n int64) {
	b.mu.Lock()
	b.queueHeld += n
	b.dispatchAndUnlock()
}

func (b *Budget) hasOverdraft(c *Claim) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.overdraft == c
}

// Withdraw forgets c, whose session holds no memory any more.
func (b *Budget) Withdraw(c *Claim, completed bool) {
	b.mu.Lock()
	if i, found := b.findLocked(c.arrival); found {
		b.dequeueLocked(i)
	} else if c.granted.Swap(false) {
		b.Refund(c.need)
	}
	if completed && c.arrival != 0 && c.proven == 0 && !c.passed {
		b.suspicion--
	}
	b.yieldLocked(c, true)
	delete(b.claims, c)
	b.dispatchAndUnlock()
}

// yieldLocked frees the express lane of c, and its overdraft if its request has finished.
func (b *Budget) yieldLocked(c *Claim, finished bool) {
	if i := slices.Index(b.express[:], c); i >= 0 {
		b.express[i] = nil
	}
	if finished && b.overdraft == c {
		b.overdraft = nil
	}
}

func (b *Budget) findLocked(arrival uint64) (int, bool) {
	return slices.BinarySearchFunc(b.queue, arrival, func(c *Claim, a uint64) int { return cmp.Compare(c.arrival, a) })
}

func (b *Budget) dequeueLocked(i int) {
	b.queueHeld -= b.queue[i].Held
	b.queue = slices.Delete(b.queue, i, i+1)
}

// dispatchAndUnlock grants what fits, releases mu, and wakes the sessions.
func (b *Budget) dispatchAndUnlock() {
	var granted []*Claim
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
		c.Wake()
	}
}

const (
	provenLane = iota
	newestLane
	oldestLane
	lanes
)

// nextLocked returns the index of the waiter whose turn it is.
func (b *Budget) nextLocked() (i, lane int) {
	turn := b.grants % lanes
	if turn == provenLane && b.express[provenLane] == nil {
		if best := slices.MaxFunc(b.queue, func(x, y *Claim) int { return cmp.Compare(x.proven, y.proven) }); best.proven > 0 {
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
