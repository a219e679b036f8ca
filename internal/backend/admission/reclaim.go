package admission

import (
	"cmp"
	"slices"
	"time"
)

// A Stall is what a connection that holds memory is waiting for.
type Stall uint8

const (
	NotStalled       Stall = iota // nothing, or the server itself: the disk or memory
	StallRequest                  // the rest of a request
	StallReply                    // the client to read
	StallTransaction              // the next command of a transaction
	StallWait                     // a lock, a message, a held key or the end of another backup
	StallQueued                   // the same, for a small request that is still in optional buffers; never reclaimed
	StallIdle                     // the next request; it holds only optional buffers
)

// ReclaimNames names the counter of each stall that costs the client something when it is ended.
var ReclaimNames = [...]string{
	StallRequest: "reclaimed_requests", StallReply: "reclaimed_replies",
	StallTransaction: "reclaimed_transactions", StallWait: "reclaimed_waits",
}

const (
	// StallGrace is how long a connection may hold memory without progress while others need it.
	// It outlasts a TCP retransmission or a garbage collection in the client.
	StallGrace = time.Second

	// ReaderGrace replaces StallGrace for unread replies while they take at most half of the
	// budget. A receive window reopens in large steps, so a steady reader looks stalled in between.
	ReaderGrace = 10 * time.Second

	// The clients in a backlog of stalled ones share BacklogGrace, and get at least minGrace each.
	BacklogGrace = 25 * time.Second
	minGrace     = 25 * time.Millisecond

	// ProgressShare defines progress: transferring 1/64 of the memory held. A client cannot keep
	// a large buffer by sending single bytes.
	ProgressShare = 64

	// How often claims are examined, with and without memory pressure.
	busyInterval  = 10 * time.Millisecond
	quietInterval = 250 * time.Millisecond
)

// backlogGraceLocked returns a shorter grace period if c, about to be granted, is part of a backlog
// in which most clients turned out to be stalled, or else 0. At StallGrace for each, a thousand of
// them would take minutes to clear. A healthy client has filled its socket while it waited.
func (b *Budget) backlogGraceLocked(c *Claim) time.Duration {
	long := 2 * StallGrace
	if c.proven > 0 {
		long *= 2
	}
	if c.arrival == b.arrivals || b.suspicion-c.suspicion < 2 || time.Since(c.queued) <= long {
		return 0
	}
	return min(max(BacklogGrace/time.Duration(b.peak), minGrace), StallGrace)
}

// trackLocked registers c. The timer runs as long as there are claims.
func (b *Budget) trackLocked(c *Claim) {
	if b.timer == nil {
		b.claims = map[*Claim]struct{}{}
		b.timer = time.AfterFunc(quietInterval, b.tick)
	}
	b.claims[c] = struct{}{}
}

// Report records the usage of c, which is not in the queue.
func (b *Budget) Report(c *Claim, u Usage, progressed bool) {
	b.mu.Lock()
	b.trackLocked(c)
	// Time spent idle or queued is no stall, so what follows it gets a whole grace period.
	resumed := (c.Stall == StallIdle || c.Stall == StallQueued) && u.Stall != c.Stall
	if resumed {
		c.grace = 0
	}
	if progressed || resumed || c.Stall == NotStalled || u.Stall == NotStalled {
		c.since = time.Now()
		c.revoked.Store(false)
	}
	if c.Usage = u; u.Held == 0 || u.Stall == StallQueued {
		b.yieldLocked(c, true)
		c.grace = 0
	}
	b.dispatchAndUnlock()
}

// tick reclaims memory. It also grants what was released by sessions without a claim, which
// never take mu.
func (b *Budget) tick() {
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
	Usage
	claim  *Claim
	since  time.Time
	reader bool // within ReaderGrace
}

// reclaim revokes the claims that have stalled longest until their memory covers the deficit.
func (b *Budget) reclaim(now time.Time) {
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
		if (c.Held > 0 || c.Pin.Retained()) && b.revoke(c) {
			deficit -= c.Held
			if c.Stall == StallReply {
				excess -= c.Held
			}
			if c.Stall == StallReply && c.claim.Interrupt != nil {
				c.claim.Interrupt()
			}
			c.claim.Wake()
		}
	}
}

// stalled returns the claims whose grace period is over, how many bytes are missing, and by how
// many readers exceed their share of the budget.
func (b *Budget) stalled(now time.Time) (stalled []candidate, deficit, excess int64) {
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
		if c.Stall == StallReply || c.Stall == StallQueued {
			excess += c.Held
		}
		if c.Stall == NotStalled || c.Stall == StallQueued || c.Held+retained == 0 {
			continue
		}
		// An upload whose connection is not read waits for the server. It keeps its memory, unless
		// that exceeds the limit and so prevents another overdraft.
		if c.Stall == StallRequest && c.meter.isPaused() && (b.overdraft != c || b.lent.Load() <= b.Limit()) {
			b.yieldLocked(c, true)
			c.since = now
		}
		if age := now.Sub(c.since); c.Stall == StallIdle || age >= cmp.Or(c.grace, StallGrace) {
			blocking := b.overdraft == c || slices.Contains(b.express[:], c)
			reader := c.Stall == StallReply && age < ReaderGrace && c.grace == 0 && !blocking
			stalled = append(stalled, candidate{c.Usage, c, c.since, reader})
		}
	}
	return stalled, deficit, excess
}

// revoke marks the claim, unless it has made progress since it was copied.
func (b *Budget) revoke(c candidate) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, tracked := b.claims[c.claim]; !tracked || c.claim.Stall != c.Stall || !c.claim.since.Equal(c.since) {
		return false
	}
	if !c.claim.revoked.Swap(true) && c.Stall != StallIdle {
		b.suspicion++
		if b.swept == c.claim.arrival {
			b.swept = 0
		}
	}
	return true
}
