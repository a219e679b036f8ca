// Package ports recognizes an address that is in use and finds the process that listens
// on it.
package ports

import (
	"errors"
	"syscall"
)

// IsInUse reports whether err means that an address is in use. Windows uses a number
// other than syscall.EADDRINUSE.
func IsInUse(err error) bool {
	const wsaAddrInUse = syscall.Errno(10048)
	return errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, wsaAddrInUse)
}
