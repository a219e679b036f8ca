package gateway

import (
	"context"
	"net"
	"sync/atomic"

	"weensydb/internal/chans"
	"weensydb/internal/cluster/route"
	"weensydb/internal/cluster/shard"
)

// A peer is the router to the Raft group of another shard.
type peer struct {
	*route.Router
	group atomic.Uint64 // 0 for shard 0 until the node has a catalog
	used  bool          // since the last check of expire; guarded by Router.mu
}

// to returns the router of a shard, which need not be in the catalog.
func (r *Router) to(s *shard.Shard) *route.Router {
	if s.ID == r.config.Shard {
		return r.own
	}
	if p := r.view.Load().peers[s.ID]; p != nil && (s.Group == 0 || s.Group == p.group.Load()) {
		return p.Router
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peerLocked(s).Router
}

// peerLocked returns the peer for a group, which it creates if necessary.
func (r *Router) peerLocked(s *shard.Shard) *peer {
	p := r.peers[s.Group]
	if p == nil {
		p = new(peer)
		p.group.Store(s.Group)
		p.Router = route.NewForeign(r.config.Route, func(ctx context.Context, address string) (net.Conn, error) {
			return r.config.Dial(ctx, address, p.group.Load())
		})
		if r.peers[s.Group] = p; !r.draining.Load() {
			p.SetWait(r.config.Wait)
		}
		if id := s.ID; r.life.Err() == nil {
			r.running.Go(func() { r.keep(id, p) })
		} else {
			p.Close()
		}
	}
	p.used = true
	p.SetAddresses(s.Addresses)
	return p
}

// keep closes a peer with the Router, or when it has expired.
func (r *Router) keep(id int, p *peer) {
	defer p.Close()
	for !r.expire(id, p) {
		if !chans.Sleep(r.life, 2*r.config.Wait) {
			return
		}
	}
}

// expire forgets a peer that has been neither listed nor used since the last call, and reports that.
func (r *Router) expire(id int, p *peer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	used := p.used
	if p.used = r.view.Load().peers[id] == p; !used {
		delete(r.peers, p.group.Load())
	}
	return !used
}

// Reaches reports whether the node has a channel to the leader of a shard.
func (r *Router) Reaches(s *shard.Shard) bool { return r.to(s).Connected() }

// isolated implements shard.Splitter.Isolated.
func (r *Router) isolated() bool {
	if r.draining.Load() {
		return true
	}
	for _, p := range &r.view.Load().peers {
		if p != nil && p.Connected() {
			return false
		}
	}
	return !r.own.Connected()
}

// Drain ends all waits for a leader, because the node stops.
func (r *Router) Drain() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.draining.Store(true)
	r.own.SetWait(0)
	for _, p := range r.peers {
		p.SetWait(0)
	}
}
