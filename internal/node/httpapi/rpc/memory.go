package rpc

import (
	"context"

	"weensydb/api"
	"weensydb/internal/backend/admission"
	"weensydb/internal/base/chans"
)

const (
	// freeBytes is what a call may use without the budget. The limit on calls bounds it.
	freeBytes = 8 << 10

	// A message is in memory twice, encoded and decoded.
	requestCopies, replyCopies = 2, 2
)

func errNoBuffers() error {
	return failure(api.Reason_REASON_NO_MEMORY, "out of memory for connection buffers")
}

// missing returns how much more the call must hold to use n further bytes.
func (c *call) missing(n int) int64 { return max(0, c.used+int64(n)-freeBytes-c.memory.Held()) }

// take accounts for n bytes if the budget has them now. It may be called with a stripe locked.
func (c *call) take(n int) bool {
	if missing := c.missing(n); missing > 0 && !c.memory.Take(missing) {
		return false
	}
	c.used += int64(n)
	return true
}

// force accounts for n bytes that are in memory already.
func (c *call) force(n int) {
	c.memory.Force(c.missing(n))
	c.used += int64(n)
}

// reserve accounts for n bytes, and waits for them if necessary.
func (c *call) reserve(n int) error { return c.reserveUntil(c.ctx, n) }

func (c *call) reserveUntil(ctx context.Context, n int) error {
	if c.take(n) {
		return nil
	}
	if c.noWait {
		return errNoBuffers()
	}
	ctx, cancel := context.WithTimeout(ctx, c.limits.RequestTimeout/2)
	defer cancel()
	if c.Meter != nil { // so that a client cannot pile up calls that wait
		c.Meter.Shift(admission.StreamCost)
		defer c.Meter.Shift(-admission.StreamCost)
	}
	var stopping <-chan struct{}
	if c.host.Backend != nil {
		stopping = c.host.Life.Done()
	}
	if c.memory.Reserve(ctx, stopping, c.missing(n)) {
		c.used += int64(n)
		return nil
	}
	if chans.IsClosed(stopping) {
		return errStopping()
	}
	return errNoBuffers()
}

// release returns the memory of the call to the budget.
func (c *call) release() {
	c.memory.Release()
	c.used = 0
}
