package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"weensydb/wire"
)

// A fallback remembers that the server, or its leader, has refused a request of version 0.6.0. Take and Locks
// then use the older requests, without an extra round trip each. The zero value is ready for use.
type fallback struct{ until atomic.Pointer[time.Time] }

// fallbackFor limits that memory, because a leader can be upgraded behind a connection that stays open.
const fallbackFor = time.Minute

func (f *fallback) active() bool {
	until := f.until.Load()
	return until != nil && time.Now().Before(*until)
}

// note reports whether err is such a refusal, and remembers it.
func (f *fallback) note(err error) bool {
	refused := errors.Is(err, errOldServer) || errors.Is(err, ErrOldFormat)
	if refused {
		f.until.Store(new(time.Now().Add(fallbackFor)))
	}
	return refused
}

// reset is called for a new connection, which may have reached a newer server.
func (f *fallback) reset() { f.until.Store(nil) }

// take executes r, a wire.Take, as a wire.Claim if the server can count deliveries.
func (t network) take(ctx, patience context.Context, r *wire.Coordination) (Answer, error) {
	if t.fallback.active() {
		return t.coordinate(ctx, patience, r)
	}
	claim := *r
	claim.Op = wire.Claim
	a, err := t.coordinate(ctx, patience, &claim)
	if !t.fallback.note(err) {
		return a, err
	}
	tried := errors.Is(err, ErrUnknownOutcome)
	a, err = t.coordinate(ctx, patience, r)
	return a, unknownIf(tried, err)
}

// listLocks includes the holders if the server knows them.
func (cl *Client) listLocks(ctx context.Context, prefix string) (*listing, error) {
	if !cl.fallback.active() {
		l, err := cl.list(ctx, wire.ReplyHolder, protocol.AppendHolders, prefix)
		if !cl.fallback.note(err) {
			return l, err
		}
	}
	return cl.list(ctx, wire.ReplyLock, protocol.AppendLocks, prefix)
}
