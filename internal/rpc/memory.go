package rpc

import (
	"context"
	"time"

	"weensydb/api"
)

const (
	// freeBytes is what a call may use without the budget. The limit on calls bounds it.
	freeBytes = 8 << 10

	// A message is in memory twice, encoded and decoded.
	requestCopies, replyCopies = 2, 2

	// uploadWait limits the wait for memory while a request arrives. It is short, because the
	// unread bytes of one HTTP/2 stream can hold up the others of its connection.
	uploadWait = 2 * time.Second
)

// missing returns how much more the call must hold to use n further bytes.
func (c *call) missing(n int) int64 { return max(0, c.used+int64(n)-freeBytes-c.held) }

// take accounts for n bytes if the budget has them now. It may be called with a stripe locked.
func (c *call) take(n int) bool {
	missing := c.missing(n)
	if missing > 0 && (c.host == nil || !c.host.Take(missing)) {
		return false
	}
	c.used, c.held = c.used+int64(n), c.held+missing
	return true
}

// force accounts for n bytes that are in memory already.
func (c *call) force(n int) {
	missing := c.missing(n)
	c.host.Release(-missing)
	c.used, c.held = c.used+int64(n), c.held+missing
}

// reserve accounts for n bytes, and waits for them if necessary.
func (c *call) reserve(n int) error { return c.reserveWithin(c.ctx, n, c.limits.RequestTimeout/2) }

func (c *call) reserveWithin(ctx context.Context, n int, timeout time.Duration) error {
	if c.take(n) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	missing := c.missing(n)
	if c.host != nil {
		if c.host.Reserve(ctx, missing, c.held) {
			c.used, c.held = c.used+int64(n), c.held+missing
			return nil
		}
		select {
		case <-c.host.Stopping():
			return errStopping()
		default:
		}
	}
	return failure(api.Reason_REASON_NO_MEMORY, "out of memory for connection buffers")
}

// release returns the memory of the call to the budget.
func (c *call) release() {
	if c.sending != nil {
		c.sending.end()
		c.sending = nil
	}
	if c.held > 0 {
		c.host.Release(c.held)
	}
	c.used, c.held = 0, 0
}

// A meteredBody charges a request to the budget as it arrives.
type meteredBody call

func (b *meteredBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if limit := maxMessage(b.options.MaxItemSize); b.used/requestCopies+int64(n) > int64(limit) {
		return 0, failure(api.Reason_REASON_TOO_LARGE, "a request may have at most %d bytes", limit)
	}
	if refused := (*call)(b).reserveWithin(context.Background(), requestCopies*n, uploadWait); refused != nil {
		return 0, refused
	}
	return n, err
}

func (b *meteredBody) Close() error { return b.body.Close() }
