// Package relay accepts the client connections of a cluster node. In format version 2, the leader
// serves them itself, and any other node relays their bytes to the leader. In later versions, every
// node serves its own.
package relay

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/handover"
	"weensydb/internal/server"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/wire"
)

// Config configures a Front.
type Config struct {
	Server server.Config // its Gate, timeouts, Guard and Logger apply; Backend is unset
	Wait   time.Duration // how long a new connection waits for a leader

	// Dial opens a connection to the Accept of a node.
	Dial func(ctx context.Context, node uint64) (net.Conn, error)
}

// A Route says where sessions run. The zero value means that there is no leader.
type Route struct {
	Local  *server.Server // if this node serves its clients itself
	Leader uint64         // otherwise the node that leads, or 0

	// Permanent says that Local serves for the rest of the node's life. It then takes over the listeners.
	Permanent bool
}

// A Front owns the client listeners across changes of leader. It is safe for concurrent use.
type Front struct {
	config Config
	gate   *admission.Gate
	id     uint64 // see handover.Origin.Relay

	ctx    context.Context // ends when Shutdown begins
	cancel context.CancelFunc
	tasks  sync.WaitGroup // added to under mu, and only until ctx ends

	view        atomic.Pointer[view] // replaced under mu
	acceptCalls atomic.Pointer[func(net.Conn)]

	relays            atomic.Int64
	relayed, noLeader atomic.Uint64
	warned            atomic.Int64 // when the last warning was logged, in Unix seconds

	mu      sync.Mutex
	clients clients
}

// A view is a Route with a context that ends when it is replaced.
type view struct {
	Route
	ctx    context.Context
	cancel context.CancelFunc
}

// RouteGrace is how long a former leader has to send its last replies.
const RouteGrace = 500 * time.Millisecond

// New returns a Front without a leader.
func New(c Config) *Front {
	if c.Server.Logger == nil {
		c.Server.Logger = slog.New(slog.DiscardHandler)
	}
	f := &Front{config: c, id: rand.Uint64() | 1, gate: c.Server.Gate, clients: clients{}}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	f.view.Store(f.newView(Route{}))
	return f
}

func (f *Front) newView(r Route) *view {
	v := &view{Route: r}
	v.ctx, v.cancel = context.WithCancel(f.ctx)
	return v
}

// Serve accepts connections until Shutdown, closes l and returns server.ErrClosed. Once a permanent Route
// has passed l to the local Server, it returns only when that shuts down.
func (f *Front) Serve(l net.Listener, d wire.Dialect) error {
	defer l.Close()
	if !f.begin() {
		return server.ErrClosed
	}
	defer f.tasks.Done()
	defer context.AfterFunc(f.ctx, func() { l.Close() })()
	admission.Accept(untilPermanent{l, f}, func() *admission.Gate { return f.gate }, f.ctx.Done(), f.config.Server.Logger, func(nc net.Conn) {
		if local := f.view.Load().Local; local == nil || !local.Adopt(nc, d, nil) {
			f.admit(nc, d)
		}
	})
	v := f.view.Load()
	if !v.Permanent || f.Stopping() {
		return server.ErrClosed
	}
	if _, isTCP := l.(*net.TCPListener); isTCP { // an event loop can accept its connections
		return v.Local.Serve(endpoint.Listener{Listener: l}, d)
	}
	return v.Local.Serve(l, d)
}

// An untilPermanent listener appears closed once the Route is permanent. An Accept in progress still returns
// one connection.
type untilPermanent struct {
	net.Listener
	front *Front
}

func (l untilPermanent) Accept() (net.Conn, error) {
	if l.front.view.Load().Permanent {
		return nil, net.ErrClosed
	}
	return l.Listener.Accept()
}

// begin counts a task that Shutdown waits for. It returns false if Shutdown has begun.
func (f *Front) begin() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ctx.Err() != nil {
		return false
	}
	f.tasks.Add(1)
	return true
}

// warn logs at most one line per second.
func (f *Front) warn(message string, addr net.Addr, err error) {
	if now := time.Now().Unix(); f.warned.Swap(now) != now {
		f.config.Server.Logger.Warn(message, "address", addr.String(), "error", err)
	}
}

// SetRoute directs new and waiting connections, and ends the relays to a former leader. It does
// not block.
func (f *Front) SetRoute(r Route) {
	if r.Local != nil {
		r.Leader = 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	old := f.view.Load()
	if old.Route == r {
		return
	}
	f.view.Store(f.newView(r))
	old.cancel()
	if old.Leader != 0 {
		time.AfterFunc(RouteGrace, func() { f.endRelays(old.Leader) })
	}
}

// endRelays disconnects from a node, unless it has become the leader again.
func (f *Front) endRelays(node uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.view.Load().Leader != node {
		f.clients.disconnect(node)
	}
}

// Counters are the statistics of a Front.
type Counters struct {
	Relays   int64  // open connections that are relayed to the leader
	Relayed  uint64 // in total
	NoLeader uint64 // connections that were closed for lack of a leader
}

// Counters returns the current statistics.
func (f *Front) Counters() Counters {
	return Counters{Relays: f.relays.Load(), Relayed: f.relayed.Load(), NoLeader: f.noLeader.Load()}
}

// Shutdown closes the listeners and drains the relays, until ctx ends. Sessions on a local
// Server are not its concern, but after a permanent Route it waits until that Server closes the listeners.
// Config.Dial must work until it returns.
func (f *Front) Shutdown(ctx context.Context) error {
	f.mu.Lock()
	f.cancel()
	leaders := f.clients.leaders()
	f.mu.Unlock()
	var dismissals sync.WaitGroup
	defer dismissals.Wait()
	dismissing, cancel := context.WithCancel(ctx)
	defer cancel()
	for node := range leaders {
		dismissals.Go(func() { f.dismiss(dismissing, node) })
	}
	stop := context.AfterFunc(ctx, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		for c := range f.clients {
			c.cut()
		}
	})
	f.tasks.Wait()
	if !stop() && len(leaders) > 0 {
		return ctx.Err()
	}
	return nil
}

// dismiss asks a leader to end the sessions of this Front: only the leader knows which requests
// it has executed. If that fails, the relays are closed without a last line. Watchers that have not
// read their last line after RouteGrace are closed in any case.
func (f *Front) dismiss(ctx context.Context, node uint64) {
	up, err := f.open(ctx, node, &request{Origin: handover.Origin{Relay: f.id}, Dismiss: true})
	if err == nil {
		handover.Raw(up).Close()
	}
	chans.Sleep(ctx, RouteGrace) // even after an error, the node may be ending them
	f.mu.Lock()
	defer f.mu.Unlock()
	f.clients.cutWatchers(node)
	if err != nil {
		f.clients.disconnect(node)
	}
}
