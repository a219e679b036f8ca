// Package freeport reserves loopback ports for the servers that tests, benchmarks
// and the cluster demo start as other processes.
package freeport

import (
	"fmt"
	"net"
	"syscall"
)

// Reserve returns a loopback TCP address that is free and stays free until release
// is called.
//
// The port is below the ephemeral range of Linux, macOS and Windows, so the system
// does not assign it. A listener on the next port locks it against other callers,
// including those in other processes.
func Reserve() (addr string, release func(), err error) {
	const first, last = 20000, 24000
	for port := first; port < last; port += 2 {
		lock, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port+1))
		if err != nil {
			continue
		}
		if addr := fmt.Sprint("127.0.0.1:", port); isFree(addr) {
			return addr, func() { lock.Close() }, nil
		}
		lock.Close()
	}
	return "", nil, fmt.Errorf("no free port between %d and %d", first, last)
}

func isFree(addr string) bool {
	// A child forked now would keep the listener open until its exec.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	l, err := net.Listen("tcp", addr)
	return err == nil && l.Close() == nil
}
