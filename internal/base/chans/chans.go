// Package chans provides the basic operations on channels that carry no data: signaling without
// blocking, testing for closure, sleeping until a cancellation, and waiting for a shared call.
package chans

import (
	"context"
	"time"
)

// Signal sends on c unless that would block. With a buffer of one, signals that the receiver has not
// taken yet merge into one, and none is lost.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// IsClosed reports whether c is closed. If c has a signal instead, it takes that and returns true.
// A nil channel is never closed.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// ClosedWithin waits at most d for c to be closed, and reports whether it is. Nothing may be sent on c.
func ClosedWithin(c <-chan struct{}, d time.Duration) bool {
	select {
	case <-c:
		return true
	case <-time.After(d):
		return IsClosed(c) // select chooses at random if both are ready
	}
}

// Sleep waits for d or until ctx ends, and reports whether ctx is still active.
func Sleep(ctx context.Context, d time.Duration) bool {
	return !ClosedWithin(ctx.Done(), d)
}
