package transport

import (
	"syscall"
	"unsafe"
)

// tryWrite returns how many bytes the socket takes without blocking, which is 0 after an error.
// It bypasses the scheduler, for the reason given in package rawsock.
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
