package backend

import (
	"context"
	"sync/atomic"
)

// Callers tracks the goroutines that use a Backend.
type Callers struct {
	// Life ends when Stop is called. Waits for locks, messages and keys should then be abandoned.
	Life context.Context

	// CutOff is closed when barriers may never become stable.
	CutOff <-chan struct{}

	steps      chan struct{} // holds a token for each step of a deletion that may begin
	left       context.Context
	end, empty context.CancelFunc
	stopped    atomic.Bool

	// The number of callers is the sum of these counts. All CPUs would compete for a single one.
	counts [callerCounts]callerCount
}

const callerCounts = 32

// A callerCount has a cache line of its own, even on CPUs where that has 128 bytes.
type callerCount struct {
	_ [120]byte
	n atomic.Int64
}

// NewCallers returns Callers with the given CutOff.
func NewCallers(cutOff <-chan struct{}) *Callers {
	c := &Callers{CutOff: cutOff, steps: make(chan struct{}, maxSteps)}
	for range maxSteps {
		c.steps <- struct{}{}
	}
	c.Life, c.end = context.WithCancel(context.Background())
	c.left, c.empty = context.WithCancel(context.Background())
	return c
}

// Enter returns false after Stop. Otherwise the caller must call Leave.
func (c *Callers) Enter() bool { return c.enter(&c.counts[0]) }

// Leave ends what Enter began.
func (c *Callers) Leave() { c.leave(&c.counts[0]) }

// enter counts the caller before it looks for a Stop, and Stop does the reverse. So one of them sees the other.
func (c *Callers) enter(count *callerCount) bool {
	if c.Stopped() { // refused callers must not keep the counts above 0
		return false
	}
	count.n.Add(1)
	if c.Stopped() {
		c.leave(count)
		return false
	}
	return true
}

func (c *Callers) leave(count *callerCount) {
	count.n.Add(-1)
	if c.Stopped() {
		c.finishIfEmpty()
	}
}

// finishIfEmpty is called after Stop, when no further caller can enter.
func (c *Callers) finishIfEmpty() {
	for i := range c.counts {
		if c.counts[i].n.Load() != 0 {
			return
		}
	}
	c.empty()
}

// Stop refuses new callers and ends Life. It may be called more than once.
func (c *Callers) Stop() {
	c.stopped.Store(true)
	c.end()
	c.finishIfEmpty()
}

// Stopped reports whether Stop has been called.
func (c *Callers) Stopped() bool { return c.stopped.Load() }

// Wait blocks until Stop has been called and all callers have left.
func (c *Callers) Wait() { <-c.left.Done() }
