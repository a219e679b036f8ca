// Package endpoint describes listeners that have their own TLS mode or protocol, as memcached's -l
// and -B allow. The command opens them, and package server applies their options.
package endpoint

import (
	"context"
	"net"
	"sync/atomic"

	"weensydb/internal/backend/auth"
)

// A Protocol restricts a memcache listener to the text or the binary protocol.
type Protocol uint8

// With Auto, the first byte of a connection selects its protocol.
const (
	Auto Protocol = iota
	ASCII
	Binary
)

// String returns the name that "stats settings" reports.
func (p Protocol) String() string { return [...]string{"auto-negotiate", "ascii", "binary"}[p] }

// Options are the settings of one listener. The zero value follows the server's.
type Options struct {
	TLS      auth.TLSMode
	Protocol Protocol
}

// A Listener carries its options to server.Server.Serve, which must receive it unwrapped. Serve may
// replace its descriptor, so only the server's shutdown closes it from then on.
type Listener struct {
	net.Listener
	Options
}

// SmallReceiveBuffers makes later calls of ListenTCP limit the receive buffer of each connection to 256 KiB
// on Linux, where it otherwise grows to several MiB. Like a cgroup's limit, it applies to the whole process.
var SmallReceiveBuffers atomic.Bool

// ListenTCP is net.Listen for a listener whose connections inherit their socket options, so that an
// event loop can accept them cheaply. That rules out Multipath TCP: a client that asks for it gets plain TCP.
func ListenTCP(network, address string) (net.Listener, error) {
	config := net.ListenConfig{Control: prepare}
	config.SetMultipathTCP(false)
	return config.Listen(context.Background(), network, address)
}
