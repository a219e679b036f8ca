// Package ports recognizes an address that is in use and finds the process that listens
// on it.
package ports

import (
	"syscall"

	"weensydb/internal/base/sys/errno"
)

// IsInUse reports whether err means that an address is in use.
func IsInUse(err error) bool { return errno.Is(err, syscall.EADDRINUSE) }
