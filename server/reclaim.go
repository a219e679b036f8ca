package server

import (
	"cmp"
	"slices"
	"time"
)

// A stall is what a connection that holds memory is waiting for.
type stall uint8

const (
	notStalled       stall = iota // nothing, or the server itself: the disk or memory
	stallRequest                  // the rest of a request
	stallReply                    // the client to read
	stallTransaction              // the next command of a transaction
	stallWait                     // a lock, a message, a held key or the end of another backup
	stallQueued                   // the same, for a small request that is still in optional buffers; never reclaimed
	stallIdle                     // the next request; it holds only optional buffers
)

// reclaimStats names the counter of each stall that costs the client something when it is ended.
var reclaimStats = [...]string{
	stallRequest: "reclaimed_requests", stallReply: "reclaimed_replies",
	stallTransaction: "reclaimed_transactions", stallWait: "reclaimed_waits",
}

const (
	// stallGrace is how long a connection may hold memory without progress while others need it.
	// It outlasts a TCP retransmission or a garbage collection in the client.
	stallGrace = time.Second

	// readerGrace replaces stallGrace for unread replies while they take at most half of the
	// budget. A receive window reopens in large steps, so a steady reader looks stalled in between.
	readerGrace = 10 * time.Second

	// The clients in a backlog of stalled ones share backlogGrace, and get at least minGrace each.
	backlogGrace = 25 * time.Second
	minGrace     = 25 * time.Millisecond

	// progressShare defines progress: transferring 1/64 of the memory held. A client cannot keep
	// a large buffer by sending single bytes.
	progressShare = 64

	// How often claims are examined, with and without memory pressure.
	busyInterval  = 10 * time.Millisecond
	quietInterval = 250 * time.Millisecond
)

// backlogGraceLocked returns a shorter grace period if c, about to be granted, is part of a backlog
// in which most clients turned out to be stalled, or else 0. At stallGrace for each, a thousand of
// them would take minutes to clear. A healthy client has filled its socket while it waited.
func (b *Buffers) backlogGraceLocked(c *claim) time.Duration {
	long := 2 * stallGrace
	if c.proven > 0 {
		long *= 2
	}
	if c.arrival == b.arrivals || b.suspicion-c.suspicion < 2 || time.Since(c.queued) <= long {
		return 0
	}
	return min(max(backlogGrace/time.Duration(b.peak), minGrace), stallGrace)
}

// trackLocked registers c. The timer runs as long as there are claims.
func (b *Buffers) trackLocked(c *claim) {
	if b.timer == nil {
		b.claims = map[*claim]struct{}{}
		b.timer = time.AfterFunc(quietInterval, b.tick)
	}
	b.claims[c] = struct{}{}
}

// report records the usage of c, which is not in the queue.
func (b *Buffers) report(c *claim, u usage, progressed bool) {
	b.mu.Lock()
	b.trackLocked(c)
	if progressed || c.stall == notStalled || u.stall == notStalled {
		c.since = time.Now()
		c.revoked.Store(false)
	}
	if c.usage = u; u.held == 0 || u.stall == stallQueued {
		b.yieldLocked(c, true)
		c.grace = 0
	}
	b.dispatchAndUnlock()
}

// tick reclaims memory. It also grants what was released by sessions without a claim, which
// never take mu.
func (b *Buffers) tick() {
	b.reclaim(time.Now())
	b.mu.Lock()
	switch {
	case len(b.claims) == 0:
		b.timer = nil
	case len(b.queue) > 0:
		b.timer.Reset(busyInterval)
	default:
		b.timer.Reset(quietInterval)
	}
	b.dispatchAndUnlock()
}

// A candidate is a copy of a stalled claim's state.
type candidate struct {
	usage
	claim  *claim
	since  time.Time
	reader bool // within readerGrace
}

// reclaim revokes the claims that have stalled longest until their memory covers the deficit.
func (b *Buffers) reclaim(now time.Time) {
	stalled, deficit, excess := b.stalled(now)
	slices.SortFunc(stalled, func(x, y candidate) int { return x.since.Compare(y.since) })
	for _, c := range stalled {
		if deficit <= 0 {
			return
		}
		if c.reader && excess <= 0 {
			continue
		}
		// A retained value does not lower the deficit: it stays until its last reader is gone.
		if (c.held > 0 || c.pin.Retained()) && b.revoke(c) {
			deficit -= c.held
			if c.stall == stallReply {
				excess -= c.held
			}
			if c.stall == stallReply && c.claim.interrupt != nil {
				c.claim.interrupt()
			}
			c.claim.wake()
		}
	}
}

// stalled returns the claims whose grace period is over, how many bytes are missing, and by how
// many readers exceed their share of the budget.
func (b *Buffers) stalled(now time.Time) (stalled []candidate, deficit, excess int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) == 0 && b.lent.Load() <= b.Limit() {
		return nil, 0, 0
	}
	deficit = b.lent.Load() - b.admitLimit()
	for _, c := range b.queue {
		deficit += c.need
	}
	retained := b.retained.Load()
	excess = retained - b.Limit()/2
	for c := range b.claims {
		if c.stall == stallReply || c.stall == stallQueued {
			excess += c.held
		}
		if c.stall == notStalled || c.stall == stallQueued || c.held+retained == 0 {
			continue
		}
		if age := now.Sub(c.since); c.stall == stallIdle || age >= cmp.Or(c.grace, stallGrace) {
			blocking := b.overdraft == c || slices.Contains(b.express[:], c)
			reader := c.stall == stallReply && age < readerGrace && c.grace == 0 && !blocking
			stalled = append(stalled, candidate{c.usage, c, c.since, reader})
		}
	}
	return stalled, deficit, excess
}

// revoke marks the claim, unless it has made progress since it was copied.
func (b *Buffers) revoke(c candidate) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, tracked := b.claims[c.claim]; !tracked || c.claim.stall != c.stall || !c.claim.since.Equal(c.since) {
		return false
	}
	if !c.claim.revoked.Swap(true) && c.stall != stallIdle {
		b.suspicion++
		if b.swept == c.claim.arrival {
			b.swept = 0
		}
	}
	return true
}
