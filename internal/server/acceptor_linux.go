package server

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"unique"
	"unsafe"

	"golang.org/x/sys/unix"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/wire"
)

// An acceptor lets a loop accept the connections of a TCP listener. Compared with net.Listener,
// that saves a switch of goroutines and ten system calls per connection.
//
// The loop admits a connection only if that is immediate. Anything else, such as a refusal or an
// error, goes to Accept, and the loop ignores the listener until Accept hands it back.
type acceptor struct {
	loop     *loop
	id       int32 // the Fd of its events
	addr     *net.TCPAddr
	dialect  wire.Dialect
	protocol endpoint.Protocol

	passed chan accepted // from the loop to Accept; it has room for one
	closed chan struct{}

	mu       sync.Mutex // guards the rest; it is held across system calls that cannot block
	fd       int        // -1 once closed
	watched  bool       // by the loop
	draining bool       // Accept takes the next connection by itself
	backlog  admission.Backlog

	local     netip.AddrPort // of the latest connection
	localName unique.Handle[string]
}

// accepted is a connection or an error.
type accepted struct {
	fd   int
	peer netip.AddrPort
	err  error
}

// firstListenerEvent is the id of a loop's first acceptor. The others count down from it.
const firstListenerEvent = timerEvent - 1

// listen replaces own by an acceptor and closes it. It returns nil if the loops cannot take own,
// which then is unchanged.
func (ls *loops) listen(own endpoint.Listener, d wire.Dialect) net.Listener {
	tcp, ok := own.Listener.(*net.TCPListener)
	if !ok || len(ls.all) == 0 || ls.all[0].server.env.Guard.HasTLS() {
		return nil
	}
	fd, err := duplicate(tcp)
	if err != nil {
		return nil
	}
	if !endpoint.Prepared(fd) {
		syscall.Close(fd)
		return nil
	}
	tcp.Close()
	a := &acceptor{
		loop: ls.all[0], addr: tcp.Addr().(*net.TCPAddr), dialect: dialectOf(d, own.Protocol), protocol: own.Protocol,
		passed: make(chan accepted, 1), closed: make(chan struct{}), fd: fd,
	}
	a.loop.mu.Lock()
	defer a.loop.mu.Unlock()
	a.id = firstListenerEvent - int32(len(a.loop.acceptors))
	a.loop.acceptors = append(a.loop.acceptors, a)
	return a
}

func (a *acceptor) Addr() net.Addr { return a.addr }

// Accept makes the loop watch the listener, and waits until the loop leaves a connection or an error
// to it. After a connection it accepts by itself, until the queue is empty. After an error it returns
// to the loop, which needs one descriptor for a connection instead of two.
func (a *acceptor) Accept() (net.Conn, error) {
	for {
		next := a.await()
		if next.err != nil {
			return nil, next.err
		}
		file := os.NewFile(uintptr(next.fd), "connection")
		nc, err := net.FileConn(file)
		file.Close()
		if err != nil || nc.RemoteAddr() != nil {
			return nc, err
		}
		nc.Close() // the client has reset it, and no limit can be applied without its address
	}
}

func (a *acceptor) await() accepted {
	if next, watched := a.acceptOrWatch(); !watched {
		return next
	}
	select {
	case <-a.closed:
		return accepted{err: net.ErrClosed}
	case next := <-a.passed:
		return next
	}
}

func (a *acceptor) acceptOrWatch() (next accepted, watched bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.fd < 0 {
		return accepted{err: net.ErrClosed}, false
	}
	if a.draining {
		if next, ok := a.acceptLocked(); ok {
			a.draining = next.err == nil
			return next, false
		}
	}
	err := a.watchLocked(true)
	return accepted{err: err}, err == nil
}

// acceptLocked reports false if no connection is waiting.
func (a *acceptor) acceptLocked() (next accepted, ok bool) {
	switch fd, peer, errno := accept4(a.fd); errno {
	case 0:
		return accepted{fd: fd, peer: peer}, true
	case syscall.EAGAIN, syscall.EINTR, syscall.ECONNABORTED:
		return next, false
	default:
		return accepted{err: os.NewSyscallError("accept4", errno)}, true
	}
}

// Close closes the listener. The server calls it before it ends the loops.
func (a *acceptor) Close() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.fd < 0 {
		return net.ErrClosed
	}
	err := errors.Join(a.watchLocked(false), syscall.Close(a.fd))
	a.fd = -1
	close(a.closed)
	select {
	case next := <-a.passed:
		if next.err == nil {
			syscall.Close(next.fd)
		}
	default:
	}
	return err
}

func (a *acceptor) watchLocked(watch bool) error {
	if watch == a.watched {
		return nil
	}
	op := syscall.EPOLL_CTL_DEL
	if watch {
		op = syscall.EPOLL_CTL_ADD
	}
	err := a.loop.poller.control(op, a.fd, syscall.EPOLLIN, a.id)
	a.watched = watch && err == nil
	return err
}

// accept starts the sessions of connections that wait at a listener.
func (l *loop) accept(id int32) {
	l.mu.Lock()
	a := l.acceptors[firstListenerEvent-id]
	l.mu.Unlock()
	// The poller reports a listener once in a pass over all ready sockets, which can take many rounds.
	limit := min(max(admission.AcceptBatch, l.events/maxEvents), maxEvents)
	l.events = 0
	for range a.queued(limit) {
		c := a.next()
		if c == nil {
			return
		}
		setProtocol(c, a.protocol)
		if !l.server.addConn(c) {
			c.admitted.Leave()
			syscall.Close(c.fd)
			return
		}
		c.admitted.ExpectRequest(c.cut)
		l.server.startDeadline(c)
		if c.loop != l {
			c.loop.arrive(c)
			continue
		}
		l.adopt(c)
		l.heed([]*sock{c}) // a shutdown since addConn could not wake it
	}
}

// queued returns how many connections wait, from 1 to limit. Asking is much cheaper than an accept4
// that finds none, because that allocates a socket first.
func (a *acceptor) queued(limit int) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return max(1, a.backlog.Next(a.loop.server.env.Gate, a.fd, limit))
}

// next returns a connection that has a place in the Gate, or nil if the loop has none to serve.
func (a *acceptor) next() *sock {
	lockcheck.NoneHeld("accept")
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.watched {
		return nil
	}
	next, ok := a.acceptLocked()
	if !ok {
		return nil
	}
	if next.err == nil {
		a.backlog.Inspect(next.fd)
		if c := a.enter(next.fd, next.peer); c != nil {
			return c
		}
	}
	a.watchLocked(false)
	a.draining = next.err == nil
	a.passed <- next
	a.loop.backOff(holdBackoff)
	return nil
}

// enter gives a connection a place in the Gate, if one is free. It allocates little else, because
// garbage stays resident in a process that seldom collects it.
func (a *acceptor) enter(fd int, remote netip.AddrPort) *sock {
	local, s := a.addr.AddrPort(), a.loop.server
	if a.addr.IP.IsUnspecified() {
		local = localAddr(fd)
	}
	if !remote.IsValid() || !local.IsValid() {
		return nil
	}
	if local != a.local {
		a.local, a.localName = local, unique.Make(tcpAddress(local))
	}
	c := s.loops.least().newSock(a.dialect)
	c.fd, c.remote, c.local = fd, tcpAddress(remote), a.localName
	c.begin(a.addr, &s.env)
	if !s.env.Gate.TryEnter(&c.admitted, remote.Addr(), c.ip()) {
		return nil
	}
	return c
}

// tcpAddress is the function address for TCP.
func tcpAddress(a netip.AddrPort) string {
	text := append(make([]byte, 0, 64), "tcp:"...)
	return string(netip.AddrPortFrom(a.Addr().Unmap(), a.Port()).AppendTo(text))
}

// accept4 is syscall.Accept4 without an allocation. The listener does not block.
func accept4(listener int) (fd int, peer netip.AddrPort, errno syscall.Errno) {
	var raw syscall.RawSockaddrInet6
	size := uint32(unsafe.Sizeof(raw))
	const flags = syscall.SOCK_NONBLOCK | syscall.SOCK_CLOEXEC
	n, _, errno := syscall.Syscall6(unix.SYS_ACCEPT4, uintptr(listener), uintptr(unsafe.Pointer(&raw)), uintptr(unsafe.Pointer(&size)), flags, 0, 0)
	return int(n), addrPort(&raw), errno
}

// localAddr is syscall.Getsockname without an allocation.
func localAddr(fd int) netip.AddrPort {
	var raw syscall.RawSockaddrInet6
	size := uint32(unsafe.Sizeof(raw))
	syscall.RawSyscall(unix.SYS_GETSOCKNAME, uintptr(fd), uintptr(unsafe.Pointer(&raw)), uintptr(unsafe.Pointer(&size)))
	return addrPort(&raw)
}

// addrPort decodes an IPv4 or IPv6 address. The result is invalid for an address with a zone, whose
// name takes system calls to find.
func addrPort(raw *syscall.RawSockaddrInet6) netip.AddrPort {
	port := binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&raw.Port))[:])
	switch {
	case raw.Family == syscall.AF_INET:
		return netip.AddrPortFrom(netip.AddrFrom4((*syscall.RawSockaddrInet4)(unsafe.Pointer(raw)).Addr), port)
	case raw.Family == syscall.AF_INET6 && raw.Scope_id == 0:
		return netip.AddrPortFrom(netip.AddrFrom16(raw.Addr), port)
	}
	return netip.AddrPort{}
}
