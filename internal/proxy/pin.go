package proxy

import (
	"errors"
	"io"
	"net"
	"os"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

const (
	// maxPinned limits the pinned clients of a Proxy, whose buffers no budget counts.
	maxPinned = 1024

	// pinBuffer is the size of a pinned client's buffer for each direction, in bytes.
	pinBuffer = 16 << 10
)

var errManyPinned = errors.New("too many clients need a connection of their own")

// pin gives the client a new connection for good, and copies bytes until either side ends it.
func (s *session) pin() error {
	l := s.listener
	if s.answerVia() {
		return nil
	}
	if err := s.countAsPinned(); err != nil {
		return err
	}
	u, err := s.dialPinned()
	if err != nil {
		return err
	}
	defer u.close()
	u.link.Release()
	u.conn.SetDeadline(time.Time{})
	s.conn.SetReadDeadline(time.Time{})

	uploaded, downloaded := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(uploaded)
		s.upload(u)
	}()
	go func() {
		defer close(downloaded)
		s.download(u)
	}()
	select {
	case <-downloaded:
	case <-u.link.Dead.Done():
	case <-l.cutOff:
	}
	u.socket.Close()
	<-downloaded
	s.in.interrupt()
	<-uploaded
	return nil
}

// countAsPinned refuses the client if too many others have a connection of their own. It may be repeated.
func (s *session) countAsPinned() error {
	if s.pinned {
		return nil
	}
	s.pinned = true
	if s.listener.proxy.pinned.Add(1) > maxPinned {
		refuse(s.conn)
		return errManyPinned
	}
	return nil
}

func (s *session) dialPinned() (*upstream, error) {
	l := s.listener
	backoff := handshake.NewBackoff(minPause, maxPause)
	for began := time.Now(); ; {
		t := l.target.Load()
		u, err := t.dialInTurn(s.in.parser.Dialect, s.login)
		hopeless := errors.Is(err, handshake.ErrAuth) || t.down() || chans.IsClosed(l.stopping)
		if err == nil || hopeless || time.Since(began) > t.Timeout {
			return u, err
		}
		backoff.Pause(t.life)
	}
}

// dialInTurn is dial for a pinned client. Their handshakes must not crowd out the pools'.
func (t *target) dialInTurn(d wire.Dialect, login *credentials) (*upstream, error) {
	select {
	case t.pinDials <- struct{}{}:
		defer func() { <-t.pinDials }()
		return t.dial(t.life, d, login)
	case <-time.After(t.Timeout):
		return nil, os.ErrDeadlineExceeded
	case <-t.life.Done():
		return nil, net.ErrClosed
	}
}

// upload copies the input to u. When the proxy has drained, the node sees its end, and answers what it has received.
func (s *session) upload(u *upstream) {
	defer u.closeWrite()
	var to io.Writer = u.conn
	if s.out.muted {
		to = &mutedUpload{node: u.conn, parser: wire.Parser{Dialect: s.in.parser.Dialect}}
	}
	_, err := to.Write(s.in.rest())
	s.in.buf, s.in.start = nil, 0
	s.in.account.Release()
	if err == nil {
		io.CopyBuffer(struct{ io.Writer }{to}, drainingReader{s}, make([]byte, pinBuffer))
	}
}

// A drainingReader reads from a pinned client until the proxy has drained.
type drainingReader struct{ *session }

func (r drainingReader) Read(b []byte) (int, error) {
	l, began := r.listener, time.Now()
	for {
		if chans.IsClosed(l.stopping) {
			r.conn.SetReadDeadline(time.Now().Add(l.drainLeft(began)))
		}
		n, err := r.conn.Read(b)
		interrupted := errors.Is(err, os.ErrDeadlineExceeded) && chans.IsClosed(l.stopping) && l.drainLeft(began) > 0
		if !interrupted {
			return n, err
		}
	}
}

func (s *session) download(u *upstream) {
	buf := make([]byte, pinBuffer)
	for {
		n, err := u.conn.Read(buf)
		if !s.out.muted {
			s.out.send(buf[:n])
		}
		if err != nil || s.out.broken {
			return
		}
	}
}
