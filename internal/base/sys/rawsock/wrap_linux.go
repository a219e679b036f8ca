//go:build !race

package rawsock

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// Wrap returns c with a cheaper Read and Write if it is a TCP or Unix stream, and otherwise c itself.
// The result has the method CloseWrite, and a method NetConn that returns c.
func Wrap(c net.Conn) net.Conn {
	switch c.(type) {
	case *net.TCPConn, *net.UnixConn:
	default:
		return c
	}
	raw, err := c.(stream).SyscallConn()
	if err != nil {
		return c
	}
	w := &conn{stream: c.(stream), raw: raw}
	w.in.try, w.out.try = w.in.receive, w.out.send
	return w
}

type conn struct {
	stream
	raw     syscall.RawConn
	in, out transfer
}

// A transfer is the Read or the Write in progress.
type transfer struct {
	sync.Mutex
	try    func(fd uintptr) (done bool) // created once, which saves an allocation per call
	buffer []byte
	count  int
	errno  syscall.Errno
}

func (c *conn) NetConn() net.Conn { return c.stream }

func (c *conn) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return c.stream.Read(b)
	}
	n, err := c.run("read", &c.in, c.raw.Read, b)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (c *conn) Write(b []byte) (int, error) { return c.run("write", &c.out, c.raw.Write, b) }

// run performs a transfer, and reports a failure as package net does.
func (c *conn) run(op string, t *transfer, await func(func(uintptr) bool) error, b []byte) (int, error) {
	t.Lock()
	defer t.Unlock()
	t.buffer, t.count, t.errno = b, 0, 0
	err := await(t.try)
	t.buffer = nil
	if failure, ok := err.(*net.OpError); ok {
		failure.Op = op
	} else if err == nil && t.errno != 0 {
		local := c.LocalAddr()
		err = &net.OpError{Op: op, Net: local.Network(), Source: local, Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, t.errno)}
	}
	return t.count, err
}

func (t *transfer) receive(fd uintptr) bool {
	t.call(syscall.SYS_RECVFROM, fd, 0)
	return t.errno != syscall.EAGAIN
}

func (t *transfer) send(fd uintptr) bool {
	for t.errno = 0; t.count < len(t.buffer) && t.errno == 0; {
		t.call(syscall.SYS_SENDTO, fd, syscall.MSG_NOSIGNAL)
	}
	return t.errno != syscall.EAGAIN
}

// call transfers as much of the rest of the buffer as one system call does.
func (t *transfer) call(number, fd, flags uintptr) {
	rest := t.buffer[t.count:]
	for {
		n, _, errno := syscall.RawSyscall6(number, fd, uintptr(unsafe.Pointer(&rest[0])), uintptr(len(rest)), flags, 0, 0)
		if errno == 0 {
			t.count += int(n)
		}
		if t.errno = errno; errno != syscall.EINTR {
			return
		}
	}
}
