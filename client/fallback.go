package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// A fallback remembers that the server, or its leader, has refused a newer request. Take and Locks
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
	refused := isOldServer(err)
	if refused {
		f.until.Store(new(time.Now().Add(fallbackFor)))
	}
	return refused
}

func isOldServer(err error) bool { return errors.Is(err, errOldServer) || errors.Is(err, ErrOldFormat) }

// reset is called for a new connection, which may have reached a newer server.
func (f *fallback) reset() { f.until.Store(nil) }

// take executes r, a wire.Take or a wire.Claim, as a wire.Reserve if the server knows that.
func (t network) take(ctx, patience context.Context, r *wire.Coordination) (lowlevel.Answer, error) {
	if t.noReserve.active() {
		return t.claim(ctx, patience, r)
	}
	a, err := t.reserve(ctx, patience, r)
	if !t.noReserve.note(err) {
		return a, err
	}
	tried := errors.Is(err, ErrUnknownOutcome)
	a, err = t.claim(ctx, patience, r)
	return a, unknownIf(tried, err)
}

// claim executes a wire.Take as a wire.Claim if the server can count deliveries.
func (t network) claim(ctx, patience context.Context, r *wire.Coordination) (lowlevel.Answer, error) {
	if r.Op == wire.Claim || t.fallback.active() {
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
