package client

import (
	"context"
	"io"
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
	reused  bool      // the server may have gone silent since its last reply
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
		n.reused = true
		return n, true
	default:
		return n, false
	}
}

// send writes a request that may wait for any time. On a reused connection it sends a no-op ahead, whose
// reply is due within Config.Timeout. It returns whether anything was written.
func (n waitConn) send(request []byte) (written bool, err error) {
	if !n.reused {
		size, err := n.Write(request)
		return size > 0, err
	}
	size, err := n.Write(append(protocol.AppendNoop(nil), request...))
	if err != nil {
		return size > 0, err
	}
	n.idle = nil
	var reply wire.Reply
	err = n.next(&reply)
	if err == nil && reply.Kind != wire.ReplyMetaNoop {
		err = io.ErrUnexpectedEOF // a server that is closing the connection sends its reason instead
	}
	return true, err
}
