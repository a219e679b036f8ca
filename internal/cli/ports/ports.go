// Package ports recognizes an address that is in use and finds the process that listens
// on it.
package ports

import (
	"net"
	"syscall"

	"weensydb/internal/base/sys/errno"
)

// IsInUse reports whether err means that an address is in use.
func IsInUse(err error) bool { return errno.Is(err, syscall.EADDRINUSE) }

// Try returns an error if nothing can listen on a TCP address.
func Try(addr string) error {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	return listener.Close()
}
