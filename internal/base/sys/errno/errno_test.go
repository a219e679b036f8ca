package errno_test

import (
	"net"
	"syscall"
	"testing"

	"weensydb/internal/base/sys/errno"
	"weensydb/internal/testutil"
)

func wantOnly(t *testing.T, err error, want syscall.Errno) {
	t.Helper()
	for _, target := range []syscall.Errno{syscall.EPIPE, syscall.EADDRINUSE, syscall.ECONNREFUSED, syscall.ECONNRESET} {
		if got := errno.Is(err, target); got != (target == want) {
			t.Errorf("Is(%v, %v) = %t", err, target, got)
		}
	}
}

func TestClosedPipe(t *testing.T) {
	r, w := testutil.Pipe(t)
	r.Close()
	_, err := w.WriteString("x")
	wantOnly(t, err, syscall.EPIPE)
}

func TestRefusedConnection(t *testing.T) {
	_, err := net.Dial("tcp", testutil.ReserveAddr(t))
	wantOnly(t, err, syscall.ECONNREFUSED)
}

func TestAddressInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	defer l.Close()
	_, err = net.Listen("tcp", l.Addr().String())
	wantOnly(t, err, syscall.EADDRINUSE)
}

func TestResetConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	defer l.Close()
	client := testutil.Dial(t, l.Addr().String())
	server, err := l.Accept()
	testutil.Must(t, err)
	testutil.Must(t, server.(*net.TCPConn).SetLinger(0))
	testutil.Must(t, server.Close())
	_, err = client.Read(make([]byte, 1))
	wantOnly(t, err, syscall.ECONNRESET)
}
