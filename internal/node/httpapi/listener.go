package httpapi

import (
	"net"
	"sync"
	"sync/atomic"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/base/sys/rawsock"
)

// streamAllowance is the memory for HTTP/2 streams that wait for their clients, in bytes. Three
// quarters of it hold all that the settings of package h2 let one connection open and send.
const streamAllowance = 48 << 20

// A socketListener accepts netconn.Sockets, over which a TLS handshake can be limited.
type socketListener struct{ net.Listener }

func (l socketListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &netconn.Socket{Conn: rawsock.Wrap(c)}, nil
}

// A queue is a net.Listener for connections that were accepted elsewhere.
type queue struct {
	conns     chan net.Conn
	closed    chan struct{}
	closeOnce sync.Once
}

func newQueue() *queue { return &queue{conns: make(chan net.Conn), closed: make(chan struct{})} }

// put passes c to Accept, or closes it.
func (q *queue) put(c net.Conn) {
	select {
	case q.conns <- c:
	case <-q.closed:
		c.Close()
	}
}

func (q *queue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.closed:
		return nil, net.ErrClosed
	}
}

func (q *queue) Close() error {
	q.closeOnce.Do(func() { close(q.closed) })
	return nil
}

func (q *queue) Addr() net.Addr { return &net.TCPAddr{} }

// A roster holds the open connections of the listener, each with its place in the Gate.
type roster struct {
	gate      atomic.Pointer[admission.Gate] // replaced under mu; during recovery it admits only guests
	allowance *admission.Budget              // see admission.Meter

	mu    sync.Mutex
	conns map[*conn]struct{}
}

func (r *roster) add(c *conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns[c] = struct{}{}
	r.gate.Load().EnterGuest(&c.place, c.ip, c.cut)
}

func (r *roster) remove(c *conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.conns, c)
	r.gate.Load().LogOut(&c.login)
	c.place.Leave()
}

// moveTo passes the guests that connected during recovery to the Gate of the database.
func (r *roster) moveTo(g *admission.Gate) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gate.Store(g)
	for c := range r.conns {
		c.place.Leave()
		g.EnterGuest(&c.place, c.ip, c.cut)
	}
}

// cutIf closes the connections that match.
func (r *roster) cutIf(match func(*conn) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := range r.conns {
		if match(c) {
			c.cut()
		}
	}
}
