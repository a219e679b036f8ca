package testutil

import (
	"context"
	"net"
	"sync"
	"testing"
)

// Serve runs a fake TCP server on a loopback port and returns its address. Each
// connection is passed to handle in its own goroutine, and closed when handle returns.
// At the end of the test, Serve closes all connections and waits for their handlers.
func Serve(t testing.TB, handle func(net.Conn)) (addr string) {
	t.Helper()
	listener := Listen(t)
	// Not t.Context, which is canceled before the cleanups of the server's clients run.
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				defer conn.Close()
				defer context.AfterFunc(ctx, func() { conn.Close() })()
				handle(conn)
			})
		}
	})
	t.Cleanup(func() {
		listener.Close()
		cancel()
		running.Wait()
	})
	return listener.Addr().String()
}
