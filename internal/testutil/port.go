package testutil

import (
	"fmt"
	"net"
	"syscall"
	"testing"
)

// ReserveAddr returns a loopback TCP address that is free and stays free until the
// test ends, for a server that cannot listen on port 0 or must restart on its port.
//
// The port is below the ephemeral range of Linux, macOS and Windows, so the system
// does not assign it. A listener on the next port locks it against other tests,
// including those of other processes.
func ReserveAddr(t testing.TB) string {
	t.Helper()
	const first, last = 20000, 24000
	for port := first; port < last; port += 2 {
		lock, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port+1))
		if err != nil {
			continue
		}
		if addr := fmt.Sprint("127.0.0.1:", port); isFree(addr) {
			t.Cleanup(func() { lock.Close() })
			return addr
		}
		lock.Close()
	}
	t.Fatalf("no free port between %d and %d", first, last)
	return ""
}

func isFree(addr string) bool {
	// A child forked now would keep the listener open until its exec.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	l, err := net.Listen("tcp", addr)
	return err == nil && l.Close() == nil
}
