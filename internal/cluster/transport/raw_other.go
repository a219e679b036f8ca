//go:build !linux

package transport

import "syscall"

// tryWrite writes nothing here, so the link's goroutine writes everything.
func tryWrite(syscall.RawConn, []byte) int { return 0 }
