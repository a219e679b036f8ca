package proxy

import (
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/bufpool"
)

// Config has the limits that all Listeners of a Proxy share.
type Config struct {
	Memory   int64 // for requests and replies beyond a few KiB per client, in bytes
	MaxConns int
	Logger   *slog.Logger
}

// A Proxy serves any number of Listeners. It is safe for concurrent use.
type Proxy struct {
	logger   *slog.Logger
	gate     *admission.Gate
	buffers  bufpool.Pool
	maxValue int // a client that sends a larger value or get is pinned, so that it passes in pieces
	pinned   atomic.Int32
	replies  atomic.Int64 // the part of the budget that buffers of replies take, in bytes

	// A client has given up if it ends its input after this long without a reply. One that half-closes its connection,
	// and still wants its replies, does so at once.
	minWait time.Duration
}

// New returns a Proxy without Listeners.
func New(c Config) *Proxy {
	gate := admission.NewGate(admission.Limits{MaxConns: c.MaxConns}, admission.NewBudget(c.Memory))
	return &Proxy{logger: c.Logger, gate: gate, maxValue: int(min(c.Memory/8, 1<<30)), minWait: 250 * time.Millisecond}
}

// Serve relays the clients of socket to target, until Listener.Close.
func (p *Proxy) Serve(socket net.Listener, target Target) *Listener {
	l := &Listener{proxy: p, socket: socket, sessions: map[*session]struct{}{}}
	l.logger = p.logger.With("listener", socket.Addr().String())
	l.stopping, l.cutOff = make(chan struct{}), make(chan struct{})
	l.SetTarget(target)
	accept := func(conn net.Conn) { l.Adopt(Client{Conn: conn}) }
	l.running.Go(func() {
		admission.Accept(socket, func() *admission.Gate { return p.gate }, l.stopping, l.logger, accept)
	})
	return l
}

// Usage is the state of a Proxy's limits.
type Usage struct {
	Conns, MaxConns, Pinned int64
	Buffered, Memory        int64  // in bytes
	Rejected                uint64 // connections, so far
}

// Usage returns the present one.
func (p *Proxy) Usage() Usage {
	g := p.gate
	return Usage{
		Conns: g.Conns(), MaxConns: int64(g.MaxConns()), Pinned: int64(p.pinned.Load()),
		Buffered: g.Budget.Used(), Memory: g.Budget.Limit(), Rejected: g.Rejected.Load(),
	}
}
