// Package setup holds what the root package derives from a weensydb.Config, so that a single
// node and a member of a cluster have the same defaults, limits and listeners.
package setup

import (
	"net"

	"weensydb/internal/engine"
	"weensydb/server"
	"weensydb/wire"
)

// FromConfig resolves a valid weensydb.Config. descriptors is the number of file descriptors
// that one client connection needs. The root package sets it, which keeps these types out of the
// public API.
var FromConfig func(config interface{ Validate() error }, descriptors int) Settings

// Settings are the resolved parts of a weensydb.Config.
type Settings struct {
	Engine engine.Config
	Server server.Config // without Executor and Buffers

	// Listen opens all client listeners, or none.
	Listen func() (Listeners, error)
}

// A Listener accepts the clients of one dialect.
type Listener struct {
	net.Listener
	Dialect wire.Dialect
}

// Listeners are the client listeners of a server, in the order of its configuration.
type Listeners []Listener

// First returns the first address of a dialect as it was bound, or "" if there is none.
func (all Listeners) First(d wire.Dialect) string {
	for _, l := range all {
		if l.Dialect == d {
			return FormatAddr(l.Addr())
		}
	}
	return ""
}

// Close closes all listeners.
func (all Listeners) Close() {
	for _, l := range all {
		l.Close()
	}
}

// FormatAddr returns an address as "host:port" or "unix:/path".
func FormatAddr(a net.Addr) string {
	if a.Network() == "unix" {
		return "unix:" + a.String()
	}
	return a.String()
}
