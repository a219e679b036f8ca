package rawsock

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

func pair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	l := testutil.Listen(t)
	near = testutil.Dial(t, l.Addr().String())
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { far.Close() })
	return near, far
}

func TestLargeTransfer(t *testing.T) {
	near, far := pair(t)
	near.(*net.TCPConn).SetWriteBuffer(64 << 10)
	want := make([]byte, 1<<20)
	rand.NewChaCha8([32]byte{}).Read(want)
	go func() {
		c := Wrap(near)
		if n, err := c.Write(want); n != len(want) || err != nil {
			t.Errorf("wrote %d bytes: %v", n, err)
		}
		c.(stream).CloseWrite()
	}()
	if got, err := io.ReadAll(Wrap(far)); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d bytes: %v", len(got), err)
	}
}

// TestErrors: failures look like those of package net.
func TestErrors(t *testing.T) {
	near, far := pair(t)
	c, b := Wrap(near), make([]byte, 1)
	check := func(op string, err, want error) {
		t.Helper()
		if failure, ok := err.(*net.OpError); !ok || failure.Op != op || want != nil && !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", op, err, want)
		}
	}
	c.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := c.Read(b)
	check("read", err, os.ErrDeadlineExceeded)
	c.SetReadDeadline(time.Time{})

	if wrapped := c != near; wrapped { // otherwise this tests only the system, and Wine can report a reset as EOF
		far.(*net.TCPConn).SetLinger(0)
		far.Close()
		_, err = c.Read(b)
		check("read", err, nil)
		_, err = c.Write(b)
		check("write", err, nil)
	}

	c.Close()
	_, err = c.Read(b)
	check("read", err, net.ErrClosed)
}
