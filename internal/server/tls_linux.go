package server

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"syscall"

	"weensydb/internal/base/sys/tlsinput"
)

// A tlsSocket lets an event loop use crypto/tls, which expects a blocking connection. The
// handshake runs in its own goroutine. Then the tlsSocket replaces the connection under TLS:
// a read that would block returns a temporary error, from which crypto/tls can resume, and a
// write never blocks, because what the kernel does not take is kept in unsent.
type tlsSocket struct {
	net.Conn // used for the handshake, and closed after it
	tls      *tls.Conn
	input    *tlsinput.Buffers // of tls
	fd       int

	drained bool          // the last read took all that the kernel had
	ended   bool          // a short read proves nothing: the end of input may follow it
	errno   syscall.Errno // of a failed write
	unsent  []byte        // encrypted
	owed    int           // bytes of the session's output that unsent stands for
}

const (
	// tlsPiece is how much output is encrypted at a time, in bytes. It bounds unsent.
	tlsPiece = 32 << 10

	// maxUnsentTLS also covers the replies that crypto/tls sends by itself, to key updates.
	maxUnsentTLS = tlsPiece + 4<<10

	// recordsPerRead keeps a client that sends tiny records from prolonging its turn.
	recordsPerRead = 128
)

// Read implements net.Conn for crypto/tls. EAGAIN is a temporary net.Error.
func (t *tlsSocket) Read(b []byte) (int, error) {
	for !t.drained {
		switch n, errno := receive(t.fd, b); {
		case n > 0:
			t.drained = n < len(b) && !t.ended
			return n, nil
		case n == 0:
			return 0, io.EOF
		case errno == syscall.EAGAIN:
			t.drained = true
		case errno != syscall.EINTR:
			return 0, errno
		}
	}
	return 0, syscall.EAGAIN
}

// Write implements net.Conn for crypto/tls.
func (t *tlsSocket) Write(b []byte) (int, error) {
	rest := b
	if len(t.unsent) == 0 {
		rest = t.offer(b)
	}
	if t.errno == 0 && len(t.unsent)+len(rest) > maxUnsentTLS {
		t.errno = syscall.ENOBUFS
	}
	if t.errno != 0 {
		return 0, t.errno
	}
	t.unsent = append(t.unsent, rest...)
	return len(b), nil
}

// offer sends what the kernel takes, and returns the rest.
func (t *tlsSocket) offer(b []byte) []byte {
	for len(b) > 0 {
		switch n, errno := send(t.fd, b); errno {
		case 0:
			if n == len(b) {
				return nil
			}
			return b[n:]
		case syscall.EAGAIN:
			return b
		case syscall.EINTR:
		default:
			t.errno = errno
			return b
		}
	}
	return nil
}

// receive is the function receive, with decryption. more reports that input may be left although
// room is not full.
func (t *tlsSocket) receive(room []byte, ended bool) (n int, more bool, errno syscall.Errno) {
	t.drained, t.ended = false, ended
	t.input.Borrow()
	var err error
	for i := 0; i < recordsPerRead && n < len(room) && err == nil; i++ {
		var m int
		m, err = t.tls.Read(room[n:])
		n += m
	}
	t.input.Release()
	switch {
	case n > 0:
		return n, err != syscall.EAGAIN, 0 // crypto/tls repeats any other error
	case err == io.EOF, err == io.ErrUnexpectedEOF:
		return 0, false, 0
	case err == syscall.EAGAIN:
		return -1, false, syscall.EAGAIN
	case errors.Is(err, syscall.ECONNRESET):
		return -1, false, syscall.ECONNRESET
	}
	return -1, false, syscall.EPROTO
}

// send is vector.send, with encryption. A piece counts as sent only when the kernel has all of it,
// so that the session sees a client that does not read. scratch has room for tlsPiece bytes.
func (t *tlsSocket) send(s *Session, scratch []byte) (n, offered int, errno syscall.Errno) {
	if t.unsent = t.offer(t.unsent); t.owed == 0 && len(t.unsent) == 0 {
		piece := s.Output()
		if s.out.streaming() { // one record for several pages
			piece = scratch[:0]
			s.out.pieces(tlsPiece, func(b []byte) { piece = append(piece, b[:min(len(b), tlsPiece-len(piece))]...) })
		}
		t.owed = min(len(piece), tlsPiece)
		if _, err := t.tls.Write(piece[:t.owed]); err != nil && t.errno == 0 {
			t.errno = syscall.EPROTO
		}
	}
	switch {
	case t.errno != 0:
		return -1, 1, t.errno
	case len(t.unsent) > 0:
		return -1, 1, syscall.EAGAIN
	}
	n, t.owed = t.owed, 0
	return n, n, 0
}

// serveTLS completes the handshake, and then passes c to its loop.
func (c *sock) serveTLS() {
	server, t := c.loop.server, c.tls
	if server.env.handshake(t.tls, &c.client) != nil {
		closeGently(t.Conn, drainQuiet) // or a reset could discard the alert
		server.removeConn(c)
		return
	}
	if c.takeOver(t.Conn) {
		under := transportOf(t.tls)
		under.Conn = t
		t.fd, t.input = c.fd, &under.input
		c.readable = true // requests may have been read with the handshake
		c.loop.arrive(c)
	}
}
