package transport

import (
	"net"
	"sync"
	"sync/atomic"
	"syscall"
)

// An eagerSocket is the connection under TLS of an outbound. Outside of the method blocking, a
// Write never waits: what the kernel does not take at once is kept.
type eagerSocket struct {
	net.Conn
	raw    syscall.RawConn // nil if there is none
	blocks atomic.Bool

	mu   sync.Mutex // held during a Write
	kept []byte
}

func newEagerSocket(c net.Conn) *eagerSocket { return &eagerSocket{Conn: c, raw: rawConn(c)} }

func rawConn(c net.Conn) (raw syscall.RawConn) {
	if socket, ok := c.(syscall.Conn); ok {
		raw, _ = socket.SyscallConn()
	}
	return raw
}

// behind reports whether bytes are kept.
func (s *eagerSocket) behind() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.kept) > 0
}

// blocking writes what is kept, and then runs write, whose Writes wait for the kernel.
func (s *eagerSocket) blocking(write func() error) error {
	s.blocks.Store(true)
	defer s.blocks.Store(false)
	if _, err := s.Write(nil); err != nil {
		return err
	}
	return write()
}

func (s *eagerSocket) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.blocks.Load() {
		taken := 0
		if len(s.kept) == 0 && s.raw != nil {
			taken = tryWrite(s.raw, b)
		}
		s.kept = append(s.kept, b[taken:]...)
		return len(b), nil
	}
	if len(s.kept) > 0 {
		if _, err := s.Conn.Write(s.kept); err != nil {
			return 0, err
		}
		s.kept = s.kept[:0]
	}
	if len(b) == 0 {
		return 0, nil
	}
	return s.Conn.Write(b)
}
