package server

import (
	"net"
	"sync/atomic"
	"syscall"
	"unsafe"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/wire"
)

// A sock is a connection that a loop drives, and all that is kept of one that idles.
// But for what is said otherwise, only the loop uses it. It fills its size class: see TestIdleFootprint.
type sock struct {
	client
	loop   *loop
	fd     int        // -1: closed
	wakeUp func()     // wake, made once
	tls    *tlsSocket // or nil; the pointer does not change

	dropped atomic.Bool // cut was called, from any goroutine
	woken   bool        // it is in loop.woken, or has not arrived; guarded by loop.mu

	known    bool  // to the poller
	eager    bool  // it is in loop.eager: it could have gone on when its turn ended
	readable bool  // there may be something to read
	writable bool  // the socket may take something
	ended    bool  // the client has ended its side: more than one read is needed to see it
	urgent   bool  // some data is: a read ends there, although there may be more behind it
	behind   bool  // the socket has not taken all output yet
	blind    bool  // it waits, and there is no room for what is to be read meanwhile
	want     Want  // of the last step
	drained  int16 // how often it was read since the end of the drain

	idle    idleState // idle is empty while the connection has a session.
	session *Session  // session is nil while the connection is parked.

	timing
	owed   int32 // of output, in bytes: what the client has still to take within its limit
	rubble int32 // once all is said: so many bytes of the client's are still dropped
}

// readsPerTurn is enough for a value of 100 KB: the buffer grows as bytes arrive.
const readsPerTurn = 3

// newSock returns a connection whose client the caller has to initialize.
func (l *loop) newSock(d wire.Dialect) *sock {
	c := &sock{loop: l, fd: -1, woken: true, writable: true, idle: idleState{dialect: d}}
	c.wakeUp = c.wake
	return c
}

func (c *sock) skipDetection() { c.idle.begun = true }

func (c *sock) wake() { c.loop.post(c) }

func (c *sock) cut() {
	c.dropped.Store(true)
	if c.tls != nil {
		c.tls.Conn.Close() // ends a handshake
	}
	c.loop.post(c)
}

// serve passes c to its loop.
func (c *sock) serve(nc net.Conn) {
	if c.tls != nil {
		go c.serveTLS()
	} else if c.takeOver(unchecked(nc)) {
		c.loop.arrive(c)
	}
}

// takeOver gives c the descriptor of nc, or else removes c.
func (c *sock) takeOver(nc net.Conn) bool {
	fd, err := duplicate(nc.(syscall.Conn))
	nc.Close() // or the runtime would go on watching the socket
	if err != nil {
		if !c.dropped.Load() {
			c.loop.server.env.Logger.Warn("cannot take over a connection", "error", err)
		}
		c.loop.server.removeConn(c)
		return false
	}
	c.fd = fd
	limitUnsent(fd, minUnsent)
	return true
}

// duplicate returns another descriptor of a socket.
func duplicate(socket syscall.Conn) (int, error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return -1, err
	}
	var fd uintptr
	var errno syscall.Errno
	err = raw.Control(func(old uintptr) {
		fd, _, errno = syscall.RawSyscall(syscall.SYS_FCNTL, old, syscall.F_DUPFD_CLOEXEC, 0)
	})
	if err == nil && errno != 0 {
		err = errno
	}
	return int(fd), err
}

// notice remembers what the poller says, which it says once.
func (c *sock) notice(events uint32) {
	const broken = syscall.EPOLLHUP | syscall.EPOLLERR
	c.readable = c.readable || events&(syscall.EPOLLIN|syscall.EPOLLRDHUP|broken) != 0
	c.writable = c.writable || events&(syscall.EPOLLOUT|broken) != 0
	c.ended = c.ended || events&(syscall.EPOLLRDHUP|broken) != 0
	c.urgent = c.urgent || events&syscall.EPOLLPRI != 0
}

// work is a turn of a connection that has a session. It leaves in want and behind
// what it waits for, and reports whether it could go on at once.
func (c *sock) work() (more bool, err error) {
	s := c.session
	if c.ended && s.blocked == forMemory && c.wasReset() {
		return false, syscall.ECONNRESET // nobody would receive the reply
	}
	if c.behind {
		s.followGrant()
		if err := c.write(); err != nil || c.behind {
			return c.writable, err
		}
	}
	served := s.Served()
	if err := c.step(); err != nil {
		return false, err
	}
	c.noteRequests(s, served)
	if c.want != WantTurn || s.out.sendable() >= highWater {
		if err := c.write(); err != nil || c.behind {
			return c.writable, err
		}
	}
	if c.want == WantFlush && s.blocked == notBlocked && s.atRest() { // a large reply needs no further turn
		c.want = WantInput
	}
	switch c.want {
	case WantInput:
		return (c.readable || c.loop.draining && !s.Ended()) && !c.blind && s.blocked != forMemory, nil
	case WantFlush:
		return !s.Stuck(), nil
	}
	return c.want == WantTurn, nil
}

func isReset(errno syscall.Errno) bool { return errno == syscall.ECONNRESET || errno == syscall.EPIPE }

// wasReset tells a reset from a half-close, after which the client still reads.
func (c *sock) wasReset() bool {
	pending, err := syscall.GetsockoptInt(c.fd, syscall.SOL_SOCKET, syscall.SO_ERROR)
	return err == nil && pending != 0
}

// step reads, and executes what has come. It goes on while a large request takes all that
// is read and there is more, but not for long.
func (c *sock) step() (err error) {
	c.blind = false
	for range readsPerTurn {
		if c.want == WantInput && (c.readable || c.loop.draining) {
			if c.blind, err = c.read(); err != nil {
				return err
			}
		}
		c.want = c.session.Step()
		if c.want != WantInput || !c.readable || c.blind {
			break
		}
	}
	return nil
}

// read reads once. It reports whether the session can take nothing before its
// request has got what it waits for.
func (c *sock) read() (full bool, err error) {
	s, draining := c.session, c.loop.draining
	if r := &c.loop.round; len(r.early) > 0 {
		n := len(r.early)
		s.preload(r.early)
		r.early = nil
		c.received(n, n == maxInput)
		return false, nil
	}
	room := s.Room()
	if len(room) == 0 {
		full = s.Waiting()
		switch {
		case full && draining && !s.Ended() && s.blocked != forMemory:
			s.EOF()
		case full && c.ended:
			s.GiveUp() // who may have gone does not wait for a lock or a message
		}
		return full, nil
	}
	room = room[:min(len(room), maxPiece)]
	var n int
	var more bool
	var errno syscall.Errno
	if c.tls != nil {
		n, more, errno = c.tls.receive(room, c.ended || c.urgent)
	} else {
		n, errno = receive(c.fd, room)
	}
	switch {
	case n > 0:
		s.Received(n)
		c.received(n, n == len(room) || more)
	case n == 0:
		endInput(s)
		c.readable = false
	case errno == syscall.EAGAIN:
		c.readable = false
	case isReset(errno) && survivesReset(s):
		c.readable = false
	case errno != syscall.EINTR:
		return false, errno
	}
	if draining && !s.Ended() {
		c.drained++
		c.readable = n > 0 && c.drained <= drainReads
		if !c.readable {
			s.EOF() // what has arrived is all that is answered
		}
	}
	return false, nil
}

// received notes that a read has returned n bytes, and whether they filled its buffer.
func (c *sock) received(n int, filled bool) {
	c.readable = filled || c.ended || c.urgent // else it was all there is
	c.urgent = c.urgent && filled
	c.loop.server.env.Gate.BytesRead.Add(uint64(n))
	c.login.countRead(n)
	c.loop.efforts += n / bytesPerWork
}

// write writes once.
func (c *sock) write() error {
	pending := c.session.out.sendable()
	if pending == 0 || !c.writable {
		c.behind = pending > 0
		return nil
	}
	n, offered := 0, min(pending, maxPiece)
	var errno syscall.Errno
	switch {
	case c.tls != nil:
		n, offered, errno = c.tls.send(c.session, c.loop.plaintext[:])
	case c.session.out.streaming():
		n, offered, errno = c.loop.vector.send(c.fd, c.session)
	case !c.behind && c.loop.round.postpone(c):
		return nil
	default:
		n, errno = send(c.fd, c.session.Output()[:offered])
	}
	switch {
	case errno == syscall.EAGAIN, errno == syscall.EINTR:
		n = 0
	case isReset(errno) && survivesReset(c.session):
		c.behind = false
		return nil
	case errno != 0:
		return errno
	}
	c.writable = n == offered || errno == syscall.EINTR
	c.behind = n < pending
	c.owed -= int32(n)
	c.session.Sent(n)
	c.loop.server.env.Gate.BytesWritten.Add(uint64(n))
	c.login.countWritten(n)
	c.loop.efforts += n / bytesPerWork
	return nil
}

// receive and send do not wait, so that the scheduler need not know of them.
func receive(fd int, room []byte) (int, syscall.Errno) {
	lockcheck.NoneHeld("read")
	n, _, err := syscall.RawSyscall6(syscall.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&room[0])), uintptr(len(room)), 0, 0, 0)
	return int(n), err
}

func send(fd int, piece []byte) (int, syscall.Errno) {
	lockcheck.NoneHeld("write")
	n, _, err := syscall.RawSyscall6(syscall.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(&piece[0])), uintptr(len(piece)), syscall.MSG_NOSIGNAL, 0, 0)
	return int(n), err
}
