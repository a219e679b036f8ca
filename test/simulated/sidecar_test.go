//go:build integration

package simulated

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"weensydb"
	"weensydb/internal/clients/handshake"
	weensyproxy "weensydb/internal/proxy"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/simnet"
)

// proxyTimeout is the default of "weensydb proxy --timeout".
const proxyTimeout = 10 * time.Second

// A sidecar is "weensydb proxy" on a host of its own.
type sidecar struct {
	*weensyproxy.Listener
	host    *simnet.Host
	target  weensyproxy.Target
	address *clustertest.Member // has only the address, for the helpers that connect to a node
}

// startSidecar starts a proxy that knows some nodes, and waits until it is ready.
func (s script) startSidecar(host *simnet.Host, logger *slog.Logger, nodes ...*clustertest.Member) *sidecar {
	s.t.Helper()
	var servers []string
	for _, m := range nodes {
		servers = append(servers, m.Config.Memcache[0])
	}
	p := &sidecar{host: host}
	process := p.host.Start()
	socket, err := process.Listen(":11211")
	must(s.t, err)
	p.address = &clustertest.Member{Config: weensydb.Config{Memcache: []string{socket.Addr().String()}}}
	config := weensyproxy.Config{Memory: 64 << 20, MaxConns: 5000, Logger: logger}
	options := handshake.Options{Network: process}
	p.target = weensyproxy.Target{Servers: strings.Join(servers, ","), Options: options, Timeout: proxyTimeout}
	p.Listener = weensyproxy.New(config).Serve(socket, p.target)
	s.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		p.Close(ctx)
	})
	testutil.Retry(s.t, p.Ready)
	return p
}

// sidecarOf is startSidecar on a new host, with the log of the test.
func (s script) sidecarOf(nodes ...*clustertest.Member) *sidecar {
	s.t.Helper()
	return s.startSidecar(s.Net.NewHost(), s.testLogger(), nodes...)
}

func (s script) testLogger() *slog.Logger { return slog.New(slog.NewTextHandler(s.t.Output(), nil)) }

// separate cuts both directions between two hosts.
func (s script) separate(a, b *simnet.Host) {
	s.Net.Cut(a, b)
	s.Net.Cut(b, a)
}
