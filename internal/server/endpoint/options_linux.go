package endpoint

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// MinUnsent is the TCP_NOTSENT_LOWAT of a new client connection, in bytes.
const MinUnsent = 32 << 10

// inherited has MinUnsent, and the options that package net sets on each connection that it accepts.
var inherited = [...]struct{ level, name, value int }{
	{unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, MinUnsent},
	{unix.IPPROTO_TCP, unix.TCP_NODELAY, 1},
	{unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1},
	{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 15},
	{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, 15},
	{unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 9},
}

// prepare runs before listen(2), because a connection inherits the options when it is established.
// If the kernel lacks one, Prepared tells.
func prepare(_, _ string, socket syscall.RawConn) error {
	return socket.Control(func(fd uintptr) {
		for _, o := range inherited {
			unix.SetsockoptInt(int(fd), o.level, o.name, o.value)
		}
		if SmallReceiveBuffers.Load() {
			unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, 128<<10) // the kernel doubles it
		}
	})
}

// Prepared reports whether the connections of a listening socket need no further options.
func Prepared(fd int) bool {
	for _, o := range inherited {
		if value, err := unix.GetsockoptInt(fd, o.level, o.name); err != nil || value != o.value {
			return false
		}
	}
	return true
}
