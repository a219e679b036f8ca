// Package gateway is the backend of a node's clients. It sends each call to the shards that it
// concerns, over one route.Router for each. Until shards are enabled, all calls go to the node's own.
package gateway

import (
	"context"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/route"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/slot"
)

// Config configures a Router.
type Config struct {
	Route route.Config  // of the node's own shard
	Shard int           // its ID
	Wait  time.Duration // for an unavailable shard

	// Command has the coordinator run a command.
	Command func(context.Context, shard.Command) (*shard.Catalog, error)
}

// A Router is the backend.Router of a node. It is safe for concurrent use.
type Router struct {
	backend.Router // own, for the calls that concern no other shard

	config Config
	own    *route.Router
	view   atomic.Pointer[view]
	life   context.Context // ends at Close
	end    context.CancelFunc
}

// A view is one catalog, with the routers of its shards. It is never modified.
type view struct {
	catalog  *shard.Catalog
	replaced chan struct{}
}

// New returns a Router without a catalog.
func New(c Config) *Router {
	r := &Router{config: c}
	r.life, r.end = context.WithCancel(context.Background())
	r.view.Store(&view{replaced: make(chan struct{})})
	r.own = route.New(c.Route)
	r.Router = r.own
	return r
}

// Close closes all channels.
func (r *Router) Close() {
	r.end()
	r.own.Close()
}

// Own returns the router of the node's own shard.
func (r *Router) Own() *route.Router { return r.own }

// Catalog returns the newest catalog that the node has seen, or nil if it has seen none.
func (r *Router) Catalog() *shard.Catalog { return r.view.Load().catalog }

// changed returns a channel that is closed at the next catalog. Call it before Catalog.
func (r *Router) changed() <-chan struct{} { return r.view.Load().replaced }

// Directory returns the version of the catalog, the shard of each slot, and the node's own shard.
// owners is nil without shards, and must not be modified.
func (r *Router) Directory() (version uint64, owners *[slot.Count]uint8, own int) {
	if c := r.Catalog(); c != nil {
		version, owners = c.Version, &c.Owners
	}
	return version, owners, r.config.Shard
}

// to returns the router of a shard.
func (r *Router) to(s *shard.Shard) *route.Router { return r.own }

// message returns the reply of shard.Leader.Handle, or nil if the shard is unavailable or ctx ends.
func (r *Router) message(ctx context.Context, s *shard.Shard, m []byte) []byte { return nil }

// command has the coordinator run c. Its errors include those of package shard, and backend.ErrUnavailable.
func (r *Router) command(ctx context.Context, c shard.Command) (*shard.Catalog, error) {
	return r.config.Command(ctx, c)
}

// Reaches reports whether the node has a channel to the leader of a shard.
func (r *Router) Reaches(s *shard.Shard) bool { return r.to(s).Connected() }
