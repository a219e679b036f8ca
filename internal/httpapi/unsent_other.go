//go:build !linux

package httpapi

import "net"

// limitUnsent leaves the system's limit in place.
func limitUnsent(net.Conn, int) {}
