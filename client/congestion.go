package client

import (
	"context"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
)

// The server cannot see that one caller of a shared connection has given up. If it is overloaded, it would
// fall ever further behind with requests that nobody awaits. A connection therefore limits its unanswered
// calls as TCP does: each overdue call halves the limit, and each reply that has met no long queue raises it by one.
// The other calls stay in the queue, and those whose callers leave are never sent.

const (
	// minOverdue is how long a caller must have waited in vain for its call to be overdue.
	minOverdue = 500 * time.Millisecond

	// congestionMemory is how long a limit lasts without holding back a call.
	congestionMemory = 2 * time.Second
)

// congestion is the limit of a pipeline.
type congestion struct {
	limit    atomic.Int32  // 0 if there is none; an update may overwrite a concurrent one
	latency  atomic.Int64  // of the last call that was sent under a limit
	answered chan struct{} // holds one token, while there is a limit
	fastest  time.Duration // the reader's: about the shortest recent latency
	resumed  time.Time     // the writer's: when it last received that
}

// congested reports whether p must not take another call.
func (p *pipeline) congested() bool {
	limit := int(p.congestion.limit.Load())
	return limit != 0 && len(p.sent) >= limit
}

// forgetCongestion removes a limit that is no longer needed.
func (p *pipeline) forgetCongestion() {
	g := &p.congestion
	if g.limit.Load() != 0 && len(p.sent) == 0 && time.Since(g.resumed) > congestionMemory {
		g.limit.Store(0)
		g.latency.Store(0)
	}
}

// dooms reports whether c has been held back until its reply would probably be late. It is then left to time
// out unsent. Otherwise the oldest calls would take all of the server's time, and no reply would be useful.
func (g *congestion) dooms(c *call) bool {
	isWrite := !c.aboutLease && (!c.harmless || c.commits) // a lock renewal or a read costs the log next to nothing
	if !isWrite || c.deadline.IsZero() || !c.began.Before(g.resumed) {
		return false
	}
	needed := min(2*time.Duration(g.latency.Load()), c.deadline.Sub(c.began)*7/8)
	return c.deadline.Sub(g.resumed) < needed
}

// deadlineOf returns when the caller of an operation gives up.
func deadlineOf(ctx context.Context, timeout time.Time) time.Time {
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(timeout) {
		return deadline
	}
	return timeout
}

// noteSent is called when p takes c.
func (p *pipeline) noteSent(c *call) {
	if p.congestion.limit.Load() != 0 {
		c.timed = time.Now()
	}
	c.carrier.Store(p)
}

// noteOverdue is called by a caller that leaves after c was sent.
func (c *call) noteOverdue() {
	if time.Since(c.began) < minOverdue {
		return
	}
	p := c.carrier.Swap(nil)
	if p == nil {
		return
	}
	limit := int32(len(p.sent))
	if old := p.congestion.limit.Load(); old != 0 {
		limit = min(limit, old)
	}
	p.congestion.limit.Store(max(1, limit/2))
}

// noteAnswered is called when c has its last reply.
func (g *congestion) noteAnswered(c *call) {
	timely := c.carrier.Swap(nil) != nil
	limit := g.limit.Load()
	if limit == 0 {
		return
	}
	if !c.timed.IsZero() {
		took := time.Since(c.timed)
		g.latency.Store(int64(took))
		g.fastest = min(took, g.fastest+took/32) // it follows a latency that has risen
		timely = timely && took < 2*g.fastest+minOverdue/2
	}
	if timely && limit < maxSent {
		g.limit.CompareAndSwap(limit, limit+1)
	}
	chans.Signal(g.answered)
}
