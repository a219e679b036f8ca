package listen

import (
	"cmp"
	"io/fs"
	"syscall"
)

// restrict sets the mode of a socket before it is bound. Linux creates the file with that mode,
// less the umask.
func restrict(mode fs.FileMode) func(network, address string, c syscall.RawConn) error {
	return func(_, _ string, c syscall.RawConn) error {
		var failure error
		err := c.Control(func(fd uintptr) { failure = syscall.Fchmod(int(fd), uint32(mode)) })
		return cmp.Or(err, failure)
	}
}
