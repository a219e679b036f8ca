//go:build !linux

package listen

import (
	"io/fs"
	"syscall"
)

// restrict returns nil: other systems cannot set the mode of a socket before it is bound.
func restrict(fs.FileMode) func(network, address string, c syscall.RawConn) error { return nil }
