// Package network is how clients and cluster nodes open TCP connections and resolve names, so that
// tests can put them on a simulated network.
package network

import (
	"context"
	"net"
)

// A Network is the TCP stack and the resolver of a process.
type Network interface {
	// Dial connects to host:port.
	Dial(ctx context.Context, address string) (net.Conn, error)
	// LookupHost returns the IP addresses of a name, or the address that host is.
	LookupHost(ctx context.Context, host string) ([]string, error)
}

// Default is the Network of clients, and of nodes that are not given another. Only tests replace it,
// during initialization.
var Default Network = System{}

// System is the operating system's Network.
type System struct{}

// Dial implements Network.
func (System) Dial(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// LookupHost implements Network.
func (System) LookupHost(ctx context.Context, host string) ([]string, error) {
	return net.DefaultResolver.LookupHost(ctx, host)
}
