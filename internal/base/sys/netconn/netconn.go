// Package netconn reaches the layers of a net.Conn, such as the socket under TLS.
package netconn

import (
	"crypto/tls"
	"net"
)

// A Socket is the connection under TLS. Its owner may replace Conn, to limit the handshake or to count the traffic.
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

// CloseWrite closes the sending side of c, and reports whether that was possible.
func CloseWrite(c net.Conn) bool {
	half, ok := c.(interface{ CloseWrite() error })
	return ok && half.CloseWrite() == nil
}
