//go:build !linux

package transport

import (
	"net"
	"syscall"
)

// tryWrite writes nothing here, so the link's goroutine writes everything.
func tryWrite(syscall.RawConn, []byte) int { return 0 }

func withRawReads(c net.Conn) net.Conn { return c }
