package httpapi

import (
	"container/list"
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"

	"weensydb/internal/handover"
)

const (
	// maxConns is how many connections the listener has of its own. Together with maxScrapes it
	// stays below half of the 64 file descriptors that a database reserves, and leaves the rest to
	// the write-ahead log. Further ones count against the database's connection limit.
	maxConns = 24

	// maxSilent limits the connections that have made no RPC, since they need no login.
	maxSilent = 1024
)

// A gate is a listener that enforces Options.Allow and the connection limits. A connection is
// silent until it makes an RPC. At the limit, a new connection replaces the least recently used
// silent one that is not being served, so that idle or slow clients cannot lock out a health check.
type gate struct {
	net.Listener
	allow []netip.Prefix

	mu      sync.Mutex
	db      *source // nil during recovery
	conns   map[net.Conn]*openConn
	silent  list.List          // of *openConn, least recently used first
	perAddr map[netip.Addr]int // of the connections that are not silent
}

type openConn struct {
	net.Conn
	calling   atomic.Bool   // it has made an RPC
	uncounted atomic.Int32  // see maxUncounted
	place     *list.Element // in gate.silent, or nil
	serving   int           // handlers that run for it while it is silent
}

func newGate(l net.Listener, allow []netip.Prefix) *gate {
	return &gate{Listener: l, allow: allow, conns: map[net.Conn]*openConn{}, perAddr: map[netip.Addr]int{}}
}

// shareWith lets the gate use the connection limit of db.
func (g *gate) shareWith(db *source) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.db = db
	db.limits.Share.OnDrop(func() bool {
		g.mu.Lock()
		var dropped net.Conn
		if g.silent.Len() > maxConns {
			dropped = g.dropLocked()
		}
		g.mu.Unlock()
		cut(dropped)
		return dropped != nil
	})
}

func (g *gate) Accept() (net.Conn, error) {
	for {
		c, err := g.Listener.Accept()
		if err != nil {
			return nil, err
		}
		closing := c
		if handover.Allowed(g.allow, c) {
			closing = g.admit(c)
		}
		if cut(closing); closing != c {
			return c, nil
		}
	}
}

// cut closes c, which may be nil, without blocking.
func cut(c net.Conn) {
	if c != nil {
		handover.Raw(c).Close()
	}
}

// admit records c. It returns the connection that must be closed, which may be c, or nil.
func (g *gate) admit(c net.Conn) (closing net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if n := g.silent.Len(); n >= maxSilent || n >= maxConns && !g.mayBorrowLocked() {
		if closing = g.dropLocked(); closing == nil {
			return c
		}
	}
	o := &openConn{Conn: c}
	o.place, g.conns[c] = g.silent.PushBack(o), o
	g.publishLocked()
	return closing
}

// borrowedLocked returns how many connections count against the database's limit.
func (g *gate) borrowedLocked() int { return len(g.conns) - min(g.silent.Len(), maxConns) }

func (g *gate) mayBorrowLocked() bool {
	return g.db != nil && g.db.conns()+g.borrowedLocked() < g.db.limits.MaxConns
}

func (g *gate) publishLocked() {
	if g.db != nil {
		g.db.limits.Share.SetCount(g.borrowedLocked())
	}
}

// dropLocked removes and returns the least recently used silent connection that is idle, or nil.
func (g *gate) dropLocked() net.Conn {
	for e := g.silent.Front(); e != nil; e = e.Next() {
		if o := e.Value.(*openConn); o.serving == 0 {
			g.removeLocked(o)
			return o.Conn
		}
	}
	return nil
}

func (g *gate) removeLocked(o *openConn) {
	delete(g.conns, o.Conn)
	if o.place != nil {
		g.silent.Remove(o.place)
		o.place = nil
	} else if g.perAddr[o.ip()]--; g.perAddr[o.ip()] == 0 {
		delete(g.perAddr, o.ip())
	}
	g.publishLocked()
}

func (o *openConn) ip() netip.Addr {
	addr, _ := o.RemoteAddr().(*net.TCPAddr)
	return addr.AddrPort().Addr().Unmap()
}

// follow is http.Server.ConnState.
func (g *gate) follow(c net.Conn, state http.ConnState) {
	if state != http.StateClosed {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if o := g.conns[c]; o != nil {
		g.removeLocked(o)
	}
}

type connKey struct{}

// withConn is http.Server.ConnContext.
func (g *gate) withConn(ctx context.Context, c net.Conn) context.Context {
	g.mu.Lock()
	defer g.mu.Unlock()
	return context.WithValue(ctx, connKey{}, g.conns[c])
}

// connOf returns the connection of a request, or nil if it was dropped at once.
func connOf(ctx context.Context) *openConn {
	o, _ := ctx.Value(connKey{}).(*openConn)
	return o
}

// protect keeps the connection of a request from being replaced until release is called.
func (g *gate) protect(ctx context.Context) (release func()) {
	o := connOf(ctx)
	g.mu.Lock()
	defer g.mu.Unlock()
	if o == nil || o.place == nil {
		return func() {}
	}
	o.serving++
	g.silent.MoveToBack(o.place)
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		o.serving--
	}
}

// admitCall counts the connection of an RPC against the database's limits, once. It returns false
// if they leave no room.
func (g *gate) admitCall(r *http.Request) bool {
	o := connOf(r.Context())
	if o == nil || o.calling.Load() {
		return o != nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if o.place == nil {
		return o.calling.Load()
	}
	perAddr := g.db.limits.MaxConnsPerAddr
	if perAddr > 0 && g.perAddr[o.ip()] >= perAddr || g.silent.Len() <= maxConns && !g.mayBorrowLocked() {
		return false
	}
	g.silent.Remove(o.place)
	o.place = nil
	o.calling.Store(true)
	if r.ProtoMajor == 2 {
		startBatching(o.Conn)
	}
	g.perAddr[o.ip()]++
	g.publishLocked()
	return true
}
