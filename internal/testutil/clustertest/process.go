package clustertest

import (
	"context"
	"errors"
	"net"
	"time"

	"weensydb/internal/backend/config"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/uptime"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/engine"
	"weensydb/internal/server/host"
	"weensydb/internal/testutil/simnet"
	"weensydb/internal/wire"
)

// A Process is one run of a Member. It is safe for concurrent use.
type Process struct {
	sockets *simnet.Process // nil in real time
	cancel  context.CancelFunc

	started chan struct{} // closed when the next two are set
	node    *cluster.Node
	err     error
}

// Launch begins what "weensydb serve" does, and returns at once. It does not set m.Node, and the
// caller must close the node that Wait returns.
func (m *Member) Launch(key *transport.Key) *Process {
	ctx, cancel := context.WithCancel(m.cluster.t.Context())
	p := &Process{cancel: cancel, started: make(chan struct{})}
	m.process = p
	settings := config.Settings(m.Config)
	settings.DrainTimeout = 5 * time.Second
	storage := m.StorageOptions()
	config := cluster.Config{
		Config: engine.NewConfig(settings.Resolve()), FS: storage.FS, LogLimit: storage.LogLimit,
		Join: m.Join, Bootstrap: m.Bootstrap, Advertise: m.Advertise, Shard: new(m.Shard), Key: key,
		ElectionTimeout: m.cluster.ElectionTimeout, Waiting: m.Waiting,
		MaxMemory: m.MaxMemory, EnableShards: m.EnableShards,
	}
	if m.cluster.LeaseReads {
		config.LeaseClock = m.leaseClock()
	}
	if m.Machine != nil {
		p.sockets = m.Host.Start()
		config.Network = p.sockets
		config.AwaitCPU = m.Host.AwaitCPU
		config.AwaitLoad = func() { chans.Sleep(ctx, m.takeLoadTime()) }
		config.Elapsed = m.withSkips(config.Elapsed)
	}
	peer := m.Peer
	addrs := map[wire.Dialect][]string{wire.Weensy: m.Config.Weensy, wire.Memcache: m.Config.Memcache}
	go func() {
		defer close(p.started)
		p.node, p.err = p.start(ctx, config, peer, addrs)
	}()
	return p
}

func (p *Process) start(ctx context.Context, config cluster.Config, peer string, addrs map[wire.Dialect][]string) (_ *cluster.Node, err error) {
	config.Listener, err = p.Listen(peer)
	if err != nil {
		return nil, err
	}
	node, err := cluster.Start(ctx, config)
	if err != nil {
		return nil, err
	}
	var listeners host.Listeners
	for _, dialect := range []wire.Dialect{wire.Weensy, wire.Memcache} {
		for _, addr := range addrs[dialect] {
			l, err := p.Listen(addr)
			if err != nil {
				listeners.Close()
				return nil, errors.Join(err, node.Abandon())
			}
			listeners = append(listeners, host.Listener{Listener: l, Dialect: dialect})
		}
	}
	node.ServeAll(listeners)
	return node, nil
}

// Listen opens a listener of the Process.
func (p *Process) Listen(addr string) (transport.Listener, error) {
	if p.sockets != nil {
		return p.sockets.Listen(addr)
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return l.(*net.TCPListener), nil
}

// Wait returns the result of cluster.Start, which lasts until the node has joined or founded a cluster.
func (p *Process) Wait() (*cluster.Node, error) {
	<-p.started
	return p.node, p.err
}

// Interrupt ends a start that is in progress.
func (p *Process) Interrupt() { p.cancel() }

// Exit closes the sockets that a simulated Process has left open, as the end of a program does.
func (p *Process) Exit() { p.sockets.Kill() }

// leaseClock returns uptime.Now, or in a simulation the virtual time.
func (m *Member) leaseClock() func() time.Duration {
	if m.Machine == nil {
		return uptime.Now
	}
	began := time.Now()
	return func() time.Duration { return 1 + time.Since(began) }
}
