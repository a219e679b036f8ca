// Package rawsock reads and writes sockets without telling the scheduler.
//
// The sockets of package net never block, so this is safe. An ordinary system call wakes the
// runtime's monitor thread, which in a process that is often idle costs more than the call.
package rawsock

import (
	"net"
	"syscall"
)

// A stream is a TCP or Unix connection.
type stream interface {
	net.Conn
	syscall.Conn
	CloseWrite() error
}

// Control calls f with the descriptor of a connection or a listener, if it has one and is open.
func Control(socket any, f func(fd int)) {
	if c, ok := socket.(syscall.Conn); ok {
		if raw, err := c.SyscallConn(); err == nil {
			raw.Control(func(fd uintptr) { f(int(fd)) })
		}
	}
}
