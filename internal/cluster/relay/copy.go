package relay

import (
	"crypto/tls"
	"io"
	"net"
	"time"

	"weensydb/internal/base/sys/handover"
	"weensydb/internal/base/sys/rawsock"
)

// A buffer starts small, since most connections carry small requests, and doubles when it is filled.
const (
	minBuffer = 2 << 10
	maxBuffer = 64 << 10
)

// relay copies bytes in both directions until the leader closes. The leader applies the idle, request
// and login timeouts.
func (c *client) relay(up net.Conn) {
	f := c.front
	f.relayed.Add(1)
	f.relays.Add(1)
	c.expectInput()
	if socket := handover.SocketOf(up); socket != nil {
		socket.Conn = rawsock.Wrap(socket.Conn)
	}
	down := rawsock.Wrap(c.conn)
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.forwardRequests(down, up)
	}()
	_, writeErr := pump(up, func(b []byte) error {
		c.conn.SetWriteDeadline(time.Now().Add(f.config.Server.WriteTimeout))
		n, err := down.Write(b)
		f.gate.BytesWritten.Add(uint64(n))
		return err
	})
	handover.Raw(up).Close()
	f.relays.Add(-1)
	if writeErr == nil {
		closeWrite(c.conn)
		defer c.linger()()
		<-done
	} else if tcp, ok := c.raw.(*net.TCPConn); ok {
		tcp.SetLinger(0) // or the kernel would keep the replies that the client does not read
	}
	c.raw.Close()
	<-done
}

// forwardRequests runs until the client's input ends.
func (c *client) forwardRequests(down, up net.Conn) {
	var detector watchDetector
	readErr, writeErr := pump(down, func(b []byte) error {
		c.place.Activate()
		c.front.gate.BytesRead.Add(uint64(len(b)))
		c.watching.Store(detector.add(b))
		_, err := up.Write(b)
		return err
	})
	switch {
	case writeErr != nil: // the leader's last replies may still be on their way
		io.Copy(io.Discard, c.raw)
	case readErr == io.EOF || readErr == io.ErrUnexpectedEOF:
		closeWrite(up)
	default:
		handover.Raw(up).Close()
	}
}

// pump passes what it reads to write, until either fails.
func pump(from io.Reader, write func([]byte) error) (readErr, writeErr error) {
	buffer := make([]byte, minBuffer)
	for readErr == nil && writeErr == nil {
		var n int
		if n, readErr = from.Read(buffer); n > 0 {
			writeErr = write(buffer[:n])
		}
		if n == len(buffer) && n < maxBuffer {
			buffer = make([]byte, 2*n)
		}
	}
	return readErr, writeErr
}

// closeWrite closes the sending side of TLS, if c has it, and of the socket.
func closeWrite(c net.Conn) {
	if tc, ok := c.(*tls.Conn); ok {
		tc.CloseWrite()
	}
	if half, ok := handover.Raw(c).(interface{ CloseWrite() error }); ok {
		half.CloseWrite()
	}
}
