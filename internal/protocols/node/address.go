package node

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"weensydb/internal/base/sys/listen"
)

// An address is where a node can be reached.
type address struct{ network, place string } // as package net wants them

// parseAddress reads "host:port", "tcp:host:port", "udp:host:port" or "unix:/path".
func parseAddress(text string) (address, error) {
	a := address{"tcp", text}
	for _, network := range []string{"tcp", "udp", "unix"} {
		if place, ok := strings.CutPrefix(text, network+":"); ok {
			a = address{network, place}
		}
	}
	if a.network == "unix" {
		if a.place == "" {
			return a, fmt.Errorf("address %q has no socket path: use unix:/path", text)
		}
		return a, nil
	}
	if _, _, err := net.SplitHostPort(a.place); err != nil {
		return a, fmt.Errorf("address %q must be host:port, udp:host:port or unix:/path: %w", text, err)
	}
	return a, nil
}

// isLocal reports whether only this machine reaches a listener at a.
func (a address) isLocal() bool {
	host, _, err := net.SplitHostPort(a.place)
	return a.network == "unix" || err == nil && listen.IsLoopback(host)
}

// patience is how long a peer may owe an acknowledgement. A datagram may be lost; a stream
// loses nothing, but may lead to a machine that is not there any more.
func (a address) patience() time.Duration {
	if a.network == "udp" {
		return 100 * time.Millisecond
	}
	return 5 * time.Second
}

func (a address) dial(ctx context.Context) (net.Conn, error) {
	dialer := net.Dialer{Timeout: a.patience()}
	conn, err := dialer.DialContext(ctx, a.network, a.place)
	if udp, ok := conn.(*net.UDPConn); ok {
		// macOS refuses a datagram that exceeds the send buffer, which has 9 KiB by default.
		udp.SetWriteBuffer(2 * maxFrame)
	}
	return conn, err
}

// read reads the bytes of one frame from a connection to a.
func (a address) read(conn net.Conn, buffer []byte) ([]byte, error) {
	if a.network != "udp" {
		return readFrame(conn, buffer)
	}
	n, err := conn.Read(buffer)
	return buffer[:n], err
}
