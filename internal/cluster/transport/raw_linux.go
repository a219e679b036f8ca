package transport

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// The sockets of package net never block, so these calls bypass the scheduler. An ordinary system
// call wakes the runtime's monitor thread, which in a node that is idle between rounds costs more
// than the call.

// tryWrite returns how many bytes the socket takes without blocking, which is 0 after an error.
func tryWrite(c syscall.RawConn, b []byte) (n int) {
	c.Write(func(fd uintptr) bool {
		written, _, errno := syscall.RawSyscall6(syscall.SYS_SENDTO, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), syscall.MSG_NOSIGNAL, 0, 0)
		if errno == 0 {
			n = int(written)
		}
		return true
	})
	return n
}

type rawReader struct {
	net.Conn
	raw syscall.RawConn
}

// withRawReads returns c with a cheaper Read.
func withRawReads(c net.Conn) net.Conn {
	if raw := rawConn(c); raw != nil {
		return rawReader{c, raw}
	}
	return c
}

func (r rawReader) Read(b []byte) (int, error) {
	var n uintptr
	var errno syscall.Errno
	err := r.raw.Read(func(fd uintptr) bool {
		n, _, errno = syscall.RawSyscall6(syscall.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), 0, 0, 0)
		return errno != syscall.EAGAIN
	})
	switch {
	case err != nil:
		return 0, err
	case errno != 0:
		return 0, os.NewSyscallError("recvfrom", errno)
	case n == 0 && len(b) > 0:
		return 0, io.EOF
	}
	return int(n), nil
}
