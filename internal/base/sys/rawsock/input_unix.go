//go:build unix

package rawsock

import (
	"net"

	"golang.org/x/sys/unix"
)

// HasInput reports whether a read would return at once, with data or at the end of the connection. It reports false
// if c is not a socket, and on Windows.
func HasInput(c net.Conn) bool {
	ready := 0
	Control(c, func(fd int) { ready, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0) })
	return ready > 0
}
