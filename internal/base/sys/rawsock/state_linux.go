package rawsock

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// tcpInfo is unix.GetsockoptTCPInfo without an allocation. After an error, the result is zero.
func tcpInfo(fd int) (info unix.TCPInfo) {
	size := uint32(unsafe.Sizeof(info))
	unix.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.IPPROTO_TCP, unix.TCP_INFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	return info
}

// GaveUp reports whether the peer has reset a connection on which it has received nothing, or has closed it at
// least 50 ms after its last data. A client that wants no reply, or that half-closes, does so at once.
func GaveUp(fd int) bool {
	info := tcpInfo(fd)
	waited := info.Last_data_recv >= info.Last_ack_recv+50 // both are ages, and a FIN carries an acknowledgment
	return info.State == unix.BPF_TCP_CLOSE || info.State == unix.BPF_TCP_CLOSE_WAIT && waited
}

// Backlog returns how many connections wait at a TCP listener, and how many may.
func Backlog(fd int) (queued, limit int) {
	info := tcpInfo(fd)
	return int(info.Unacked), int(info.Sacked) // for a listener, Linux reports the accept queue there
}

// SetBacklog changes how many connections may wait at a listener.
func SetBacklog(fd, limit int) { unix.Listen(fd, limit) }
