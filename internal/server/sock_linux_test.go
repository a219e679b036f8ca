package server

import (
	"io"
	"net"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

// TestUrgentData: telnet marks the end of an interrupt as urgent. The system ends a read
// there, and what has come behind it is served all the same.
func TestUrgentData(t *testing.T) {
	l := testutil.Listen(t)
	c := testutil.Dial(t, l.Addr().String())
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	raw.Control(func(fd uintptr) { err = syscall.Sendto(int(fd), []byte("mn\r\n!"), syscall.MSG_OOB, nil) })
	if err != nil {
		t.Fatal(err)
	}
	io.WriteString(c, "mn\r\n")
	s := New(testConfig(newSlowLog()))
	go s.Serve(l, wire.Memcache) // all has come before the first read
	defer s.Shutdown(t.Context())
	testutil.Talk(t, c, "", "MN\r\nMN\r\n")
}
