package rawsock

import (
	"net"

	"golang.org/x/sys/unix"
)

// LimitUnsent limits what the kernel queues for c beyond the bytes in flight. The default is 4 MiB.
func LimitUnsent(c net.Conn, n int) {
	Control(c, func(fd int) { unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, n) })
}
