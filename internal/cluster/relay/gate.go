package relay

import (
	"container/list"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"weensydb/internal/handover"
	"weensydb/wire"
)

const (
	// silentGrace is how long a new connection may send nothing before it can lose its place.
	silentGrace = 2 * time.Second

	// maxRefusals bounds how many refused connections are told the reason at a time.
	maxRefusals = 64
)

// A gate holds the connections that wait for a leader or are relayed. Front.mu guards it.
type gate struct {
	clients map[*client]struct{}
	count   atomic.Int64 // of clients; it can be read without the lock
	perAddr map[netip.Addr]int
	silent  list.List // of *client, oldest first; those that have sent something are removed lazily
}

// admit applies the allow list and the connection limits, and routes nc in the background.
// Its caller is one of f.tasks.
func (f *Front) admit(nc net.Conn, d wire.Dialect) {
	if !handover.Allowed(f.config.Server.Allow, nc) {
		nc.Close()
		return
	}
	c := &client{front: f, raw: nc, conn: nc, dialect: d}
	if addr, ok := nc.RemoteAddr().(*net.TCPAddr); ok {
		c.ip = addr.AddrPort().Addr().Unmap()
	}
	if f.add(c) {
		f.tasks.Go(func() {
			defer f.remove(c)
			c.run()
		})
		return
	}
	select {
	case f.refusals <- struct{}{}:
		f.tasks.Go(func() {
			c.refuse(wire.ErrManyConns)
			<-f.refusals
		})
	default:
		nc.Close()
	}
}

func (f *Front) add(c *client) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	g, limits := &f.gate, &f.config.Server
	if limits.MaxConnsPerAddr > 0 && g.perAddr[c.ip] >= limits.MaxConnsPerAddr || len(g.clients)+limits.Share.Count() >= limits.MaxConns && !g.dropSilent() && !limits.Share.DropSilent() {
		return false
	}
	g.clients[c] = struct{}{}
	g.count.Add(1)
	if c.ip.IsValid() {
		g.perAddr[c.ip]++
	}
	return true
}

func (f *Front) remove(c *client) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.gate.remove(c)
}

func (g *gate) remove(c *client) {
	if _, ok := g.clients[c]; !ok {
		return
	}
	delete(g.clients, c)
	g.count.Add(-1)
	if g.perAddr[c.ip]--; g.perAddr[c.ip] <= 0 {
		delete(g.perAddr, c.ip)
	}
	if c.place != nil {
		g.silent.Remove(c.place)
	}
}

// dropSilent closes the oldest connection that has sent nothing for silentGrace, if there is one.
func (g *gate) dropSilent() bool {
	for e := g.silent.Front(); e != nil; e = g.silent.Front() {
		switch c := e.Value.(*client); {
		case c.active.Load():
			g.silent.Remove(e)
		case time.Since(c.since) < silentGrace:
			return false
		default:
			c.cut()
			g.remove(c)
			return true
		}
	}
	return false
}

// leaders returns the nodes that connections are relayed to.
func (g *gate) leaders() map[uint64]bool {
	nodes := map[uint64]bool{}
	for c := range g.clients {
		if c.upstream != nil {
			nodes[c.leader] = true
		}
	}
	return nodes
}

// disconnect closes the connections to a node. Each relay then closes its client gently.
func (g *gate) disconnect(node uint64) {
	for c := range g.clients {
		if c.upstream != nil && c.leader == node {
			c.upstream.Close()
		}
	}
}
