//go:build unix

package transport

import "syscall"

// tryWrite returns how many bytes the socket takes without blocking, which is 0 after an error.
func tryWrite(c syscall.RawConn, b []byte) (n int) {
	c.Write(func(fd uintptr) bool {
		n, _ = syscall.Write(int(fd), b)
		return true
	})
	return max(n, 0)
}
