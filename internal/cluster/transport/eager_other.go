//go:build !unix

package transport

import "syscall"

// tryWrite writes nothing, because the sockets of this system may block.
func tryWrite(syscall.RawConn, []byte) int { return 0 }
