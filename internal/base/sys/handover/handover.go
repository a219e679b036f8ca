// Package handover describes the client connections that a cluster node accepts in one place
// and serves in another. It is shared by package server and the packages of the cluster.
package handover

import (
	"crypto/tls"
	"net"
)

// A Socket is the connection under TLS. The server replaces Conn, so that an event loop can take
// over an established TLS connection.
type Socket struct{ net.Conn }

// NetConn returns the underlying connection.
func (s *Socket) NetConn() net.Conn { return s.Conn }

// SocketOf returns the Socket under c, or nil if c is not TLS over a Socket.
func SocketOf(c net.Conn) *Socket {
	if tc, ok := c.(*tls.Conn); ok {
		s, _ := tc.NetConn().(*Socket)
		return s
	}
	return nil
}

// Raw returns the connection under all layers of c. Closing it never blocks, unlike closing TLS.
func Raw(c net.Conn) net.Conn {
	for {
		layer, ok := c.(interface{ NetConn() net.Conn })
		if !ok {
			return c
		}
		c = layer.NetConn()
	}
}
