// Package relay accepts the client connections of a cluster node. The leader serves them
// itself, and any other node relays their bytes to the leader.
package relay

import (
	"context"
	"net"
	"time"

	"weensydb/server"
	"weensydb/wire"
)

// Config configures a Front.
type Config struct {
	Server server.Config // its limits, timeouts, Allow, Guard and Logger apply; Executor and Buffers are unset
	Wait   time.Duration // how long a new connection waits for a leader

	// Dial opens a connection to the Accept of a node.
	Dial func(ctx context.Context, node uint64) (net.Conn, error)
}

// A Route says where sessions run. The zero value means that there is no leader.
type Route struct {
	Local  *server.Server // if this node leads and serves
	Leader uint64         // otherwise the node that leads, or 0
}

// A Front owns the client listeners across changes of leader. It is safe for concurrent use.
type Front struct{}

// New returns a Front without a leader.
func New(c Config) *Front { panic("todo") }

// Serve accepts connections until Shutdown, closes l and returns server.ErrClosed.
func (f *Front) Serve(l net.Listener, d wire.Dialect) error { panic("todo") }

// SetRoute directs new and waiting connections, and ends the relays to a former leader. It does
// not block.
func (f *Front) SetRoute(r Route) { panic("todo") }

// Accept takes over a connection from another node's Dial. It is never relayed again.
func (f *Front) Accept(c net.Conn) { panic("todo") }

// Counters are the statistics of a Front.
type Counters struct {
	Relays   int64  // open connections that are relayed to the leader
	Relayed  uint64 // in total
	NoLeader uint64 // connections that were closed for lack of a leader
}

// Counters returns the current statistics.
func (f *Front) Counters() Counters { panic("todo") }

// Shutdown closes the listeners and drains the relays, until ctx ends. Sessions on a local
// Server are not its concern.
func (f *Front) Shutdown(ctx context.Context) error { panic("todo") }
