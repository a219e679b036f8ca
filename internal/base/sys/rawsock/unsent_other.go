//go:build !linux

package rawsock

import "net"

// LimitUnsent leaves the system's limit in place.
func LimitUnsent(net.Conn, int) {}
