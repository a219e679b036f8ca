//go:build linux

package main

import (
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"

	"weensydb/bench/rival"
	"weensydb/load"
)

// echoAddress is set in the environment of the process that is the echo server.
const echoAddress = "MATRIX_ECHO"

// echoServer is this program, as a server that sends back what it gets. What it
// gets is as long as the replies of the others.
func echoServer() rival.Rival {
	return rival.Other(echoName, load.Echo, func(port string) []string {
		return []string{"/usr/bin/env", echoAddress + "=127.0.0.1:" + port, "GOMAXPROCS=1", own()}
	})
}

func own() string {
	path, err := os.Executable()
	if err != nil {
		panic(err) // Linux has /proc
	}
	return path
}

// echo does as little as a server can: one read and one write for each event.
func echo(address string) error {
	listener, err := net.Listen("tcp4", address)
	if err != nil {
		return err
	}
	raw, err := listener.(*net.TCPListener).SyscallConn()
	if err != nil {
		return err
	}
	epoll, err := unix.EpollCreate1(0)
	if err != nil {
		return err
	}
	watch := func(fd int) error {
		return unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)})
	}
	var accepting int
	if err := raw.Control(func(fd uintptr) { accepting = int(fd) }); err != nil {
		return err
	}
	if err := watch(accepting); err != nil {
		return err
	}
	events := make([]unix.EpollEvent, 256)
	b := make([]byte, 64<<10)
	for {
		n, err := unix.EpollWait(epoll, events, -1)
		if err != nil && err != unix.EINTR {
			return err
		}
		for _, e := range events[:max(n, 0)] {
			fd := int(e.Fd)
			if fd == accepting {
				conn, _, err := unix.Accept4(fd, unix.SOCK_NONBLOCK)
				if err != nil {
					return err
				}
				unix.SetsockoptInt(conn, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
				if err := watch(conn); err != nil {
					return err
				}
				continue
			}
			if err := answer(fd, b); err != nil {
				return err
			}
		}
	}
}

// answer sends back what there is to be read.
func answer(fd int, b []byte) error {
	n, err := unix.Read(fd, b)
	if err == unix.EAGAIN {
		return nil
	}
	if err != nil || n == 0 {
		return unix.Close(fd)
	}
	if written, err := unix.Write(fd, b[:n]); err != nil || written < n {
		return fmt.Errorf("short write: %d of %d bytes (error: %v)", written, n, err)
	}
	return nil
}
