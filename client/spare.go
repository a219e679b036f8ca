package client

import (
	"context"
	"time"

	"weensydb/wire"
)

// A waitConn is a connection on which one request at a time waits.
//
// A request for a contended lock is refused on a shared connection, and then needs a handshake
// before it joins the queue. If the lock is released meanwhile, it stays unused for those round
// trips. The connection of a granted waiter therefore remains as a spare for the next lock requests.
type waitConn struct {
	*conn
	expires time.Time // it is no spare after that
}

// spareFor counts from the handshake, so a Client without contention soon has no spares.
const spareFor = time.Second

// usesSpares reports whether r is a lock request that may wait, and is safe to repeat if its connection
// turns out to be broken.
func usesSpares(r *wire.Coordination) bool { return r.Op == wire.Lock && r.Wait > 0 && r.ID != "" }

// offer passes n to takeSpare, or else closes it.
func (cl *Client) offer(n waitConn) {
	if left := time.Until(n.expires); left > 0 {
		select {
		case cl.spares <- n:
			return
		case <-time.After(left):
		case <-n.link.Replaced.Done():
		case <-cl.life.Done():
		}
	}
	n.Close()
}

// takeSpare returns a spare connection for r, if there is one and r may be sent.
func (cl *Client) takeSpare(ctx context.Context, r *wire.Coordination) (n waitConn, ok bool) {
	if !usesSpares(r) || cl.check(ctx, r.Names) != nil {
		return n, false
	}
	select {
	case n = <-cl.spares:
		return n, true
	default:
		return n, false
	}
}
