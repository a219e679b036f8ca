package testutil

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// Listen listens on a free loopback port until the test ends.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	Must(t, err)
	t.Cleanup(func() { listener.Close() })
	return listener
}

// Connect connects to "host:port" or "unix:/path".
func Connect(addr string) (net.Conn, error) {
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		return net.Dial("unix", path)
	}
	return net.Dial("tcp", addr)
}

// Dial connects to "host:port" or "unix:/path" until the test ends, with a deadline of Timeout.
func Dial(t testing.TB, addr string) net.Conn {
	t.Helper()
	conn, err := Connect(addr)
	Must(t, err)
	t.Cleanup(func() { conn.Close() })
	Must(t, conn.SetDeadline(time.Now().Add(Timeout)))
	return conn
}

// Talk sends a request and checks the bytes that follow. It renews the connection's deadline, so that
// Timeout limits this exchange and not the work that the test has done since Dial.
func Talk(t testing.TB, conn net.Conn, send, want string) {
	t.Helper()
	Must(t, conn.SetDeadline(time.Now().Add(Timeout)))
	_, err := io.WriteString(conn, send)
	Must(t, err)
	got := make([]byte, len(want))
	if n, err := io.ReadFull(conn, got); err != nil || string(got) != want {
		t.Fatalf("%q is answered with %q (%v), want %q", send, got[:n], err, want)
	}
}
