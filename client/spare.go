package client

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"weensydb/internal/wire"
)

// A waitConn is a connection on which one request at a time waits. Afterwards it remains as a spare for the
// next request that has to wait, so that a worker does not need a handshake for each job.
//
// A request waits only after it was refused on a shared connection. If a contended lock is released
// meanwhile, it stays unused for those round trips. Lock requests therefore go straight to the spare of a
// recent waiter.
type waitConn struct {
	*conn
	contended time.Time // until then, a lock request may use it without a refusal
	unchecked bool      // the server may have gone silent since its last reply
}

const (
	// contendedFor counts from a refusal, so a Client without contention soon uses its shared connections again.
	contendedFor = time.Second

	// spareFor is how long an unused spare stays open.
	spareFor = time.Minute

	// maxSpares keeps a past burst of waiters from using up the server's connections.
	maxSpares = 64

	// probeFor is how long a spare may take to show that it works. A new connection replaces a slower one.
	probeFor = time.Second
)

// newWaitConn prepares n, which has just answered, for r.
func newWaitConn(n *conn, r *wire.Coordination) waitConn {
	if r.Op != wire.Lock {
		return waitConn{conn: n}
	}
	return waitConn{conn: n, contended: time.Now().Add(contendedFor)}
}

// waitsForLock reports whether r is a lock request that may wait, and is safe to repeat if its connection
// turns out to be broken.
func waitsForLock(r *wire.Coordination) bool { return r.Op == wire.Lock && r.Wait > 0 && r.ID != "" }

// spares holds the unused waitConns. The latest is used first, so that a surplus expires. The zero value is
// ready for use.
type spares struct {
	mu   sync.Mutex // guards idle
	idle []*spare   // oldest first
}

type spare struct {
	waitConn
	stops [3]func() bool // cancel what would close it
}

// put keeps n until it is taken, spareFor has passed, life ends or another node is chosen. It returns false if
// there are enough spares.
func (p *spares) put(life context.Context, n waitConn) bool {
	n.MaxValue = 0
	s := &spare{waitConn: n}
	drop := func() {
		if p.remove(s) {
			n.Close()
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == maxSpares {
		return false
	}
	p.idle = append(p.idle, s)
	s.stops = [...]func() bool{
		time.AfterFunc(spareFor, drop).Stop, context.AfterFunc(life, drop), context.AfterFunc(n.Link.Replaced, drop),
	}
	return true
}

// remove reports whether s was still there.
func (p *spares) remove(s *spare) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.idle, s)
	if i >= 0 {
		p.removeLocked(i)
	}
	return i >= 0
}

func (p *spares) removeLocked(i int) waitConn {
	s := p.idle[i]
	p.idle = slices.Delete(p.idle, i, i+1)
	for _, stop := range s.stops {
		stop()
	}
	return s.waitConn
}

// take removes the latest spare, if there is one and it is contended or need not be.
func (p *spares) take(onlyContended bool) (n waitConn, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.idle) - 1
	if last < 0 || onlyContended && !time.Now().Before(p.idle[last].contended) {
		return n, false
	}
	return p.removeLocked(last), true
}

// takeContended returns a spare on which r can wait without a refusal, if there is one and r may be sent.
func (cl *Client) takeContended(ctx context.Context, r *wire.Coordination) (n waitConn, ok bool) {
	if !waitsForLock(r) || cl.check(ctx, nil) != nil || checkNames(r.Names) != nil {
		return n, false
	}
	n, ok = cl.spares.take(true)
	n.unchecked = true
	return n, ok
}

// takeChecked returns a spare that has just answered, if there is one. A request for a message cannot share the
// round trip of that check: if no reply came, it might have removed a message, or counted as a delivery.
func (cl *Client) takeChecked(ctx context.Context) (*conn, bool) {
	n, ok := cl.spares.take(false)
	if !ok {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, probeFor)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { n.socket().Close() })
	_, err := n.sendAfterNoop(nil)
	if inTime := stop(); !inTime || err != nil {
		n.Close()
		return nil, false
	}
	return n.conn, true
}

// send writes a request that may wait for any time. It returns whether anything was written.
func (n waitConn) send(request []byte) (written bool, err error) {
	if n.unchecked {
		return n.sendAfterNoop(request)
	}
	size, err := n.Write(request)
	return size > 0, err
}

// sendAfterNoop is send with a no-op ahead, whose reply is due within Config.Timeout.
func (n waitConn) sendAfterNoop(request []byte) (written bool, err error) {
	size, err := n.Write(append(protocol.AppendNoop(nil), request...))
	if err != nil {
		return size > 0, err
	}
	n.idle = nil
	var reply wire.Reply
	err = n.Next(&reply)
	if err == nil && reply.Kind != wire.ReplyMetaNoop {
		err = io.ErrUnexpectedEOF // a server that is closing the connection sends its reason instead
	}
	return true, err
}
