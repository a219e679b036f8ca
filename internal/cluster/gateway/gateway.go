// Package gateway is the backend of a node's clients. It sends each call to the shards that it
// concerns, over one route.Router for each. Until shards are enabled, all calls go to the node's own.
package gateway

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/cluster/route"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// Config configures a Gateway.
type Config struct {
	Route route.Config  // of the node's own shard
	Shard int           // its ID
	Group uint64        // its cluster ID
	Wait  time.Duration // for an unavailable shard

	// Database is that of the catalog. It is 0 on shard 0, which may have none.
	Database uint64

	// Dial opens a connection to the route.Router.AcceptForeign of a member of a group.
	Dial func(ctx context.Context, address string, group uint64) (net.Conn, error)

	// Command has the coordinator run a command. Its errors include those of package shard, and
	// backend.ErrUnavailable.
	Command func(context.Context, shard.Command) (*shard.Catalog, error)

	// CommitSetting answers a query whose scope is backend.Membership.
	CommitSetting func(context.Context, *backend.Query) error

	// Format returns the format of the node's own shard, or 0 if that is not known yet.
	Format func() int

	// MovedBytes returns that of the coordinator's shard.Progress, or 0 if it does not answer.
	MovedBytes func(context.Context) uint64
}

// A Gateway is the backend.Router of a node. It is safe for concurrent use.
type Gateway struct {
	backend.Router // own, for the calls that concern no other shard

	config Config
	own    *route.Router
	view   atomic.Pointer[view]
	life   context.Context // ends at Close
	end    context.CancelFunc

	splitter shard.Splitter
	raisers  [shard.MaxShards]raiser
	draining atomic.Bool
	received atomic.Pointer[parsedCatalog]
	running  sync.WaitGroup // added to under mu, and only until life ends

	mu    sync.Mutex       // guards peers, and orders the changes of view
	peers map[uint64]*peer // by group
}

// A view is one catalog, with the routers of its shards. It is never modified.
type view struct {
	catalog  *shard.Catalog
	peers    [shard.MaxShards]*peer
	replaced chan struct{}
}

type parsedCatalog struct {
	encoded string
	catalog *shard.Catalog
}

// New returns a Gateway without a catalog. A node of a shard other than 0 must not act as if it had all
// data, so it begins with version 0, in which a shard 0 at an unknown address owns everything.
func New(c Config) *Gateway {
	g := &Gateway{config: c, peers: map[uint64]*peer{}}
	g.config.Route.Gateway, g.config.Route.Catalog = g, g.receive
	g.life, g.end = context.WithCancel(context.Background())
	g.view.Store(&view{replaced: make(chan struct{})})
	g.own = route.New(g.config.Route)
	g.Router = g.own
	began := time.Now()
	g.splitter = shard.Splitter{
		Catalog: g.Catalog, Isolated: g.isolated, ReachesAll: g.ReachesAll, Wait: c.Wait,
		Route: g.route,
		Now:   func() time.Duration { return time.Since(began) }, After: func(pause time.Duration, f func()) { time.AfterFunc(pause, f) },
	}
	if c.Shard != 0 {
		g.Offer(&shard.Catalog{Database: c.Database, Shards: []shard.Shard{{State: shard.Active}}})
	}
	return g
}

// Close closes all channels.
func (g *Gateway) Close() {
	g.Drain()
	g.mu.Lock()
	g.end()
	g.mu.Unlock()
	g.own.Close()
	g.running.Wait()
}

// Own returns the router of the node's own shard.
func (g *Gateway) Own() *route.Router { return g.own }

// Catalog returns the newest catalog that the node has seen, or nil if it has seen none.
func (g *Gateway) Catalog() *shard.Catalog { return g.view.Load().catalog }

// Changed returns a channel that is closed at the next catalog. Call it before Catalog.
func (g *Gateway) Changed() <-chan struct{} { return g.view.Load().replaced }

// Sharded implements backend.Router.
func (g *Gateway) Sharded() bool { return g.Catalog() != nil }

// Announce implements shard.Config.Announce.
func (g *Gateway) Announce(catalog []byte) {
	g.receive(catalog)
	g.own.Announce(catalog)
}

// receive takes a catalog from a leader. The leaders of all shards send each version, so it keeps the last one.
func (g *Gateway) receive(catalog []byte) {
	if last := g.received.Load(); last != nil && last.encoded == string(catalog) {
		g.adopt(last.catalog, true)
	} else if c, err := shard.ParseCatalog(catalog); err == nil {
		g.received.Store(&parsedCatalog{string(catalog), c})
		g.adopt(c, true)
	}
}

// Offer takes a committed catalog from another source, if it is newer. c may be nil.
func (g *Gateway) Offer(c *shard.Catalog) {
	if c != nil {
		g.adopt(c, false)
	}
}

func (g *Gateway) adopt(c *shard.Catalog, replaceEqual bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	old, next := g.view.Load(), &view{catalog: c, replaced: make(chan struct{})}
	if has := old.catalog; has != nil && (c.Database != has.Database || c.Version < has.Version || c.Version == has.Version && !replaceEqual) {
		return
	}
	if p, group := g.peers[0], c.Shards[0].Group; p != nil && g.peers[group] == nil { // queries may be waiting in it
		delete(g.peers, 0)
		p.group.Store(group)
		g.peers[group] = p
	}
	for _, s := range c.Shards {
		if s.ID != g.config.Shard {
			next.peers[s.ID] = g.peerLocked(&s)
		}
	}
	if len(c.Shards) > 1 {
		g.own.FailFast()
	}
	g.view.Store(next)
	close(old.replaced)
}

// Send implements backend.Router.
func (g *Gateway) Send(w *backend.Window, t *backend.Ticket) { g.send(w, t, false) }

// Execute implements backend.Backend.
func (g *Gateway) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	return route.Execute(g.send, req, res, t)
}

func (g *Gateway) send(w *backend.Window, t *backend.Ticket, waiter bool) {
	if g.Sharded() {
		g.splitter.Send(w, t, waiter)
	} else {
		g.own.Route(w, t, waiter)
	}
}

// route implements shard.Splitter.Route. Under version 0 it tries the node's own shard, whose leader
// sends the catalog before it refuses anything, so that a start does not depend on shard 0.
func (g *Gateway) route(to *shard.Shard, w *backend.Window, t *backend.Ticket, waiter bool) {
	if to.Group == 0 {
		g.own.Route(w, t, waiter)
	} else {
		g.to(to).Route(w, t, waiter)
	}
}

// Overloaded implements backend.Shedder. Each shard has its own doors.
func (g *Gateway) Overloaded(req *store.Request) bool {
	if c := g.Catalog(); c != nil {
		return g.to(c.Destination(req)).Overloaded(req)
	}
	return g.own.Overloaded(req)
}

// Directory returns the version of the catalog, the shard of each slot, and the node's own shard.
// owners is nil without shards, and must not be modified.
func (g *Gateway) Directory() (version uint64, owners *[slot.Count]uint8, own int) {
	if c := g.Catalog(); c != nil {
		version, owners = c.Version, &c.Owners
	}
	return version, owners, g.config.Shard
}

// Message implements shard.Config.Send.
func (g *Gateway) Message(to shard.Shard, m []byte, done func(reply []byte)) {
	router := g.to(&to)
	if router != g.own && !router.Connected() { // during a recovery, the coordinator knows more than the catalog
		router.SetAddresses(to.Addresses)
	}
	router.Message(m, done)
}

// message returns the reply of shard.Leader.Handle, or nil if the shard is unavailable or ctx ends.
func (g *Gateway) message(ctx context.Context, s *shard.Shard, m []byte) []byte {
	replies := make(chan []byte, 1)
	g.to(s).Message(m, func(reply []byte) { replies <- reply })
	select {
	case reply := <-replies:
		return reply
	case <-ctx.Done():
		return nil
	}
}

// Inquire returns a shard's reply to shard.Inquiry, or nil if the shard is unavailable or ctx ends.
func (g *Gateway) Inquire(ctx context.Context, s *shard.Shard) []byte {
	return g.message(ctx, s, shard.Inquiry())
}
