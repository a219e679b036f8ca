package relay

import (
	"context"
	"net"
	"time"

	"weensydb/internal/base/sys/handover"
	"weensydb/internal/wire"
)

// callsDialect marks a connection between two Fronts that carries RPCs. It is no dialect of package
// wire, so a release without the RPC API declines it.
const callsDialect wire.Dialect = 255

// MaxCallConns is how many connections a caller of DialCalls may have to one node.
const MaxCallConns = 32

// Route returns the current Route, and a context that ends when it is replaced or Shutdown begins.
func (f *Front) Route() (Route, context.Context) {
	v := f.view.Load()
	return v.Route, v.ctx
}

// Stopping reports whether Shutdown has begun.
func (f *Front) Stopping() bool { return f.ctx.Err() != nil }

// Wait returns how long a client may wait for a leader.
func (f *Front) Wait() time.Duration { return f.config.Wait }

// DialCalls opens a connection to the function that a node has passed to AcceptCalls.
func (f *Front) DialCalls(ctx context.Context, node uint64) (net.Conn, error) {
	origin := handover.Origin{Relay: f.id, Verified: f.config.Server.Guard.HasClientCA()}
	c, err := f.open(ctx, node, &request{Origin: origin, Dialect: callsDialect})
	if err != nil {
		return nil, err
	}
	return callsConn{c}, nil
}

// AcceptCalls sets the function that takes over the connections of other nodes' DialCalls.
func (f *Front) AcceptCalls(accept func(net.Conn)) { f.acceptCalls.Store(&accept) }

// takeCalls passes c on, and reports whether it could.
func (f *Front) takeCalls(c net.Conn, r *request) bool {
	accept := f.acceptCalls.Load()
	if f.lacksCertificate(&r.Origin) {
		f.warn("refusing forwarded calls", c.RemoteAddr(), errNoClientCA)
		return false
	}
	if accept != nil {
		r.Accepted()
		(*accept)(callsConn{c})
	}
	return accept != nil
}

// A callsConn hides the cluster port's TLS from net/http, and closes without blocking.
type callsConn struct{ net.Conn }

func (c callsConn) Close() error { return handover.Raw(c.Conn).Close() }
