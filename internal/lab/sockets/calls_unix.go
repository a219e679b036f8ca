//go:build unix

package sockets

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// A process is a role in a lesson: the name under which calls are printed. Its methods and those
// of its sockets make one call each. A method named start... makes a call that must block, and
// returns a function to call directly after the call that wakes it.
type process struct {
	demo *demo
	name string
}

func (p process) another(name string) process { return process{p.demo, name} }

// tempPath returns an address in a directory that is removed when the lesson ends.
func (p process) tempPath(name string) unix.Sockaddr {
	d := p.demo
	if d.err == nil {
		d.dir, d.err = os.MkdirTemp("", "lab")
	}
	return &unix.SockaddrUnix{Name: filepath.Join(d.dir, name)}
}

// A socket is a file descriptor with a name for the output.
type socket struct {
	demo        *demo
	owner, name string
	domain      int
	fd          int // -1 if it is not open
	listening   bool
	shown       string // the state that was last printed
}

// socket creates a socket.
func (p process) socket(name string, domain, kind int) *socket {
	s := &socket{demo: p.demo, owner: p.name, name: name, domain: domain, fd: -1}
	domains := map[int]string{unix.AF_INET: "AF_INET", unix.AF_UNIX: "AF_UNIX"}
	kinds := map[int]string{unix.SOCK_STREAM: "SOCK_STREAM", unix.SOCK_DGRAM: "SOCK_DGRAM"}
	p.demo.do(call{p.name, fmt.Sprintf("socket(%s, %s)", domains[domain], kinds[kind]), func() result {
		return s.opened(unix.Socket(domain, kind, 0))
	}})
	return s
}

func (s *socket) opened(fd int, err error) result {
	return result{fmt.Sprintf("%d (%s)", fd, s.name), err, func() {
		unix.CloseOnExec(fd)
		s.fd, s.demo.sockets = fd, append(s.demo.sockets, s)
	}}
}

// call returns a call whose first argument is s.
func (s *socket) call(name, arguments string, invoke func() result) call {
	if arguments != "" {
		arguments = ", " + arguments
	}
	return call{s.owner, name + "(" + s.name + arguments + ")", invoke}
}

func (s *socket) bind(a unix.Sockaddr) {
	s.demo.do(s.call("bind", format(a), func() result { return result{err: unix.Bind(s.fd, a)} }))
}

func (s *socket) listen() {
	s.demo.do(s.call("listen", "8", func() result {
		return result{err: unix.Listen(s.fd, 8), apply: func() { s.listening = true }}
	}))
}

func (s *socket) connect(a unix.Sockaddr) { s.demo.do(s.connectCall(a)) }

func (s *socket) startConnect(a unix.Sockaddr) (resume func()) { return s.demo.block(s.connectCall(a)) }

func (s *socket) connectCall(a unix.Sockaddr) call {
	return s.call("connect", format(a), func() result { return result{err: unix.Connect(s.fd, a)} })
}

func (s *socket) accept(name string) *socket {
	conn, accept := s.acceptCall(name)
	s.demo.do(accept)
	return conn
}

func (s *socket) startAccept(name string) (conn *socket, resume func()) {
	conn, accept := s.acceptCall(name)
	return conn, s.demo.block(accept)
}

// acceptCall also returns the socket that the call will open.
func (s *socket) acceptCall(name string) (*socket, call) {
	conn := &socket{demo: s.demo, owner: s.owner, name: name, fd: -1}
	return conn, s.call("accept", "", func() result {
		fd, _, err := unix.Accept(s.fd)
		return conn.opened(fd, err)
	})
}

func (s *socket) read(size int) { s.demo.do(s.readCall(size)) }

func (s *socket) startRead(size int) (resume func()) { return s.demo.block(s.readCall(size)) }

func (s *socket) readCall(size int) call {
	return s.call("read", strconv.Itoa(size), func() result {
		buffer := make([]byte, size)
		n, err := unix.Read(s.fd, buffer)
		return result{text: fmt.Sprintf("%d %q", n, buffer[:max(n, 0)]), err: err}
	})
}

func (s *socket) write(data string) {
	s.demo.do(s.call("write", strconv.Quote(data), func() result {
		n, err := unix.Write(s.fd, []byte(data))
		return result{text: strconv.Itoa(n), err: err}
	}))
}

func (s *socket) readAll(size int) { s.demo.do(s.transfer("read", unix.Read, size)) }

func (s *socket) startWriteAll(size int) (resume func()) {
	return s.demo.block(s.transfer("write", unix.Write, size))
}

// transfer repeats a read or a write until it has moved size bytes.
func (s *socket) transfer(name string, move func(int, []byte) (int, error), size int) call {
	rest := make([]byte, size)
	return s.call(name, fmt.Sprintf("all of %d bytes", size), func() result {
		for len(rest) > 0 {
			n, err := move(s.fd, rest)
			if n <= 0 {
				return result{err: err}
			}
			rest = rest[n:]
		}
		return result{text: strconv.Itoa(size)}
	})
}

// awaitBytes waits until size bytes have arrived. TCP may delay a small write, even on loopback.
func (s *socket) awaitBytes(size int) {
	for end := time.Now().Add(callTimeout); s.demo.err == nil && time.Now().Before(end); time.Sleep(time.Millisecond) {
		if n, _ := s.peek(size); n == size {
			return
		}
	}
}

// peek returns what a read of size bytes would, without blocking or consuming them.
func (s *socket) peek(size int) (int, error) {
	n, _, err := unix.Recvfrom(s.fd, make([]byte, size), unix.MSG_PEEK|unix.MSG_DONTWAIT)
	return n, err
}

func (s *socket) close() {
	s.demo.do(s.call("close", "", func() result { return result{err: unix.Close(s.fd), apply: func() { s.fd = -1 }} }))
}

// startSelect waits until a or b is readable.
func startSelect(a, b *socket) (resume func()) {
	return a.demo.block(a.call("select", b.name, func() result {
		if max(a.fd, b.fd) >= 1024 { // FD_SETSIZE
			return result{err: unix.EINVAL}
		}
		var set unix.FdSet
		set.Set(a.fd)
		set.Set(b.fd)
		n, err := unix.Select(max(a.fd, b.fd)+1, &set, nil, nil, nil)
		text := strconv.Itoa(n)
		for _, s := range []*socket{a, b} {
			if set.IsSet(s.fd) {
				text += " (" + s.name + " is readable)"
			}
		}
		return result{text: text, err: err}
	}))
}

// anyPort is a loopback address for which bind chooses a free port.
func anyPort() unix.Sockaddr { return &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}} }

func (s *socket) address() unix.Sockaddr {
	a, _ := unix.Getsockname(s.fd)
	return a
}

const noAddress = "no address"

func format(a unix.Sockaddr) string {
	switch a := a.(type) {
	case *unix.SockaddrInet4:
		if a.Addr != [4]byte{} {
			return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port)).String()
		}
	case *unix.SockaddrUnix:
		if a.Name != "" && a.Name != "@" {
			return strconv.Quote(a.Name)
		}
	}
	return noAddress
}

// state asks the kernel for the socket's addresses and pending input.
func (s *socket) state() string {
	if s.fd < 0 {
		return "closed"
	}
	state := format(s.address())
	if s.listening {
		if n, _ := unix.Poll([]unix.PollFd{{Fd: int32(s.fd), Events: unix.POLLIN}}, 0); n > 0 {
			return state + ", listening, a connection is queued"
		}
		return state + ", listening"
	}
	peer, err := unix.Getpeername(s.fd)
	connected := err == nil
	if connected {
		state += ", connected to " + format(peer)
	}
	switch n, err := s.peek(1 << 20); {
	case err == nil && n > 0:
		state += fmt.Sprintf(", the next read can get %d bytes", n)
	case err == nil && connected:
		state += ", the peer has closed"
	}
	return state
}
