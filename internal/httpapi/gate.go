package httpapi

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
)

// maxConns limits the open connections. Together with maxScrapes it stays below half of the
// 64 file descriptors that a database reserves, and leaves the rest to the write-ahead log.
const maxConns = 24

// A gate is a listener that enforces Options.Allow and maxConns. At the limit, a new
// connection replaces the least recently used one that is not being served, so that idle
// or slow clients cannot lock out a health check.
type gate struct {
	net.Listener
	allow []netip.Prefix

	mu    sync.Mutex
	conns []*openConn // least recently used first
}

type openConn struct {
	net.Conn
	serving int // handlers that run for it
}

func (g *gate) Accept() (net.Conn, error) {
	for {
		c, err := g.Listener.Accept()
		if err != nil {
			return nil, err
		}
		closing := c
		if g.allowed(c.RemoteAddr()) {
			closing = g.admit(c)
		}
		if secure, ok := closing.(*tls.Conn); ok {
			secure.NetConn().Close() // secure.Close would write, and could block
		} else if closing != nil {
			closing.Close()
		}
		if closing != c {
			return c, nil
		}
	}
}

func (g *gate) allowed(remote net.Addr) bool {
	addr, ok := remote.(*net.TCPAddr)
	if !ok || len(g.allow) == 0 {
		return true
	}
	ip := addr.AddrPort().Addr().Unmap().WithZone("")
	return slices.ContainsFunc(g.allow, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// admit records c. It returns the connection that must be closed, which may be c, or nil.
func (g *gate) admit(c net.Conn) (closing net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.conns) == maxConns {
		i := slices.IndexFunc(g.conns, func(o *openConn) bool { return o.serving == 0 })
		if i < 0 {
			return c
		}
		closing = g.takeLocked(g.conns[i].Conn).Conn
	}
	g.conns = append(g.conns, &openConn{Conn: c})
	return closing
}

// takeLocked removes the entry of c and returns it, or nil if there is none.
func (g *gate) takeLocked(c net.Conn) *openConn {
	i := slices.IndexFunc(g.conns, func(o *openConn) bool { return o.Conn == c })
	if i < 0 {
		return nil
	}
	o := g.conns[i]
	g.conns = slices.Delete(g.conns, i, i+1)
	return o
}

// follow is http.Server.ConnState.
func (g *gate) follow(c net.Conn, state http.ConnState) {
	if state == http.StateClosed {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.takeLocked(c)
	}
}

type connKey struct{}

// withConn is http.Server.ConnContext.
func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// protect keeps the connection of a request from being replaced until release is called.
func (g *gate) protect(ctx context.Context) (release func()) {
	c, _ := ctx.Value(connKey{}).(net.Conn)
	g.mu.Lock()
	defer g.mu.Unlock()
	o := g.takeLocked(c)
	if o == nil {
		return func() {}
	}
	o.serving++
	g.conns = append(g.conns, o)
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		o.serving--
	}
}
