package gateway

import (
	"context"
	"net"
	"slices"
	"sync/atomic"

	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/route"
	"weensydb/internal/cluster/shard"
)

// A peer is the router to the Raft group of another shard.
type peer struct {
	*route.Router
	group atomic.Uint64 // 0 for shard 0 until the node has a catalog
	used  bool          // since the last check of expire; guarded by Gateway.mu
}

// to returns the router of a shard, which need not be in the catalog.
func (g *Gateway) to(s *shard.Shard) *route.Router {
	if s.ID == g.config.Shard {
		return g.own
	}
	if p := g.view.Load().peers[s.ID]; p != nil && (s.Group == 0 || s.Group == p.group.Load()) {
		return p.Router
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.peerLocked(s).Router
}

// peerLocked returns the peer for a group, which it creates if necessary.
func (g *Gateway) peerLocked(s *shard.Shard) *peer {
	p := g.peers[s.Group]
	if p == nil {
		p = new(peer)
		p.group.Store(s.Group)
		p.Router = route.NewForeign(g.config.Route, func(ctx context.Context, address string) (net.Conn, error) {
			return g.config.Dial(ctx, address, p.group.Load())
		})
		if g.peers[s.Group] = p; !g.draining.Load() {
			p.SetWait(g.config.Wait)
		}
		if id := s.ID; g.life.Err() == nil {
			g.running.Go(func() { g.keep(id, p) })
		} else {
			p.Close()
		}
	}
	p.used = true
	p.SetAddresses(s.Addresses)
	return p
}

// keep closes a peer with the Gateway, or when it has expired.
func (g *Gateway) keep(id int, p *peer) {
	defer p.Close()
	for !g.expire(id, p) {
		if !chans.Sleep(g.life, 2*g.config.Wait) {
			return
		}
	}
}

// expire forgets a peer that has been neither listed nor used since the last call, and reports that.
func (g *Gateway) expire(id int, p *peer) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	used := p.used
	if p.used = g.view.Load().peers[id] == p; !used {
		delete(g.peers, p.group.Load())
	}
	return !used
}

// Reaches reports whether the node has a channel to the leader of a shard.
func (g *Gateway) Reaches(s *shard.Shard) bool { return g.to(s).Connected() }

// ReachesAll reports whether the node has a channel to the leader of every serving shard. A recovered group
// does not count until the catalog lists it.
func (g *Gateway) ReachesAll() bool {
	c := g.Catalog()
	if c == nil {
		return g.own.Connected()
	}
	return !slices.ContainsFunc(c.Serving(), func(s shard.Shard) bool {
		unlisted := s.ID == g.config.Shard && s.Group != g.config.Group
		return unlisted || !g.Reaches(&s)
	})
}

// timedOut returns the error for a wait for a shard that has taken too long.
func (g *Gateway) timedOut() error {
	if g.ReachesAll() {
		return backend.ErrShardBusy
	}
	return backend.ErrUnavailable
}

// isolated implements shard.Splitter.Isolated.
func (g *Gateway) isolated() bool {
	if g.draining.Load() {
		return true
	}
	for _, p := range &g.view.Load().peers {
		if p != nil && p.Connected() {
			return false
		}
	}
	return !g.own.Connected()
}

// Drain ends all waits for a leader, because the node stops.
func (g *Gateway) Drain() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.draining.Store(true)
	g.own.SetWait(0)
	for _, p := range g.peers {
		p.SetWait(0)
	}
}
