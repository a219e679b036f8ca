package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/base/sys/rawsock"
)

// A conn is a client's connection as net/http sees it. It does TLS itself, so that the handshake is
// limited as on the other listeners, and the frames of HTTP/2 can be followed.
//
//	net/http - conn - frames (HTTP/2 only) - batchConn - TLS (optional) - socket
type conn struct {
	*batchConn
	server *Server
	raw    net.Conn
	ip     string
	place  admission.Place
	meter  *admission.Meter
	idle   idleTimer
	calls  atomic.Int32 // in progress

	login     admission.Login // of the latest call
	unclaimed atomic.Uint64   // bytes that were read, and are not yet counted for a user

	// The first Read sets these, before any request.
	opened bool
	input  *bufio.Reader
	tls    *tls.ConnectionState // or nil
	frames atomic.Pointer[frames]

	used        atomic.Bool // it has sent a request, or the preface of HTTP/2
	midRequest  atomic.Bool // HTTP/1 input has arrived since the last reply
	interrupted atomic.Bool // the read deadline was set in the past, to end a read
	reclaimed   atomic.Bool
	closeOnce   sync.Once
}

// maxUnsent is how many bytes the kernel queues for a client that does not read.
const maxUnsent = 32 << 10

func (s *Server) newConn(nc net.Conn) *conn {
	if socket, ok := nc.(*netconn.Socket); ok { // there is no TLS
		nc = socket.Conn
	}
	c := &conn{batchConn: newBatchConn(nc, s.options.WriteTimeout), server: s, raw: netconn.Raw(nc)}
	c.ip = admission.IP(nc.RemoteAddr().Network() + ":" + nc.RemoteAddr().String())
	c.meter = admission.NewMeter(s.roster.allowance, &c.place, func() {
		if !c.reclaimed.Swap(true) {
			s.gate().Reclaimed[admission.StallReply].Add(1)
			c.cut()
		}
	})
	c.idle.start(cmp.Or(s.options.IdleTimeout, idleTimeout), c.expire)
	rawsock.LimitUnsent(c.raw, maxUnsent)
	return c
}

// open completes the TLS handshake and finds out the protocol. net/http has set a read deadline.
func (c *conn) open() error {
	if tc, ok := c.Conn.(*tls.Conn); ok {
		c.raw.SetWriteDeadline(time.Now().Add(headerTimeout))
		if err := admission.Handshake(tc, c.server.gate()); err != nil {
			c.failHandshake(err)
			return err
		}
		c.raw.SetWriteDeadline(time.Time{})
		c.tls = new(tc.ConnectionState())
	}
	c.input = bufio.NewReader(c.Conn)
	for n := 1; n <= len(preface); n++ {
		if start, err := c.input.Peek(n); err != nil || string(start) != preface[:n] {
			return err
		}
	}
	c.used.Store(true)
	c.Conn.SetReadDeadline(time.Time{})
	c.frames.Store(newFrames(c.input, c.meter))
	return nil
}

// failHandshake logs only at debug level, because anyone who can connect can cause it.
func (c *conn) failHandshake(err error) {
	if record, ok := errors.AsType[tls.RecordHeaderError](err); ok && record.Conn != nil {
		io.WriteString(c.raw, "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n")
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.server.gate().LoginTimeouts.Add(1)
	} else if !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
		c.server.gate().HandshakeErrors.Add(1)
		c.server.options.Logger.Debug("TLS handshake failed", "remote", c.RemoteAddr().String(), "error", err)
	}
}

func (c *conn) Read(p []byte) (n int, err error) {
	if !c.opened {
		if c.opened = true; c.open() != nil {
			c.cut()
			c.input = nil
		}
	}
	if f := c.frames.Load(); f != nil {
		if n, err = f.Read(p); errors.Is(err, os.ErrDeadlineExceeded) && f.sayGoAway() {
			c.Conn.SetReadDeadline(time.Time{})
			return f.Read(p)
		}
	} else if c.input == nil {
		return 0, io.EOF
	} else if n, err = c.input.Read(p); n > 0 {
		c.midRequest.Store(true)
	} else if errors.Is(err, os.ErrDeadlineExceeded) && !c.interrupted.Load() && c.midRequest.Swap(false) {
		c.server.gate().Timeouts.Add(1)
	}
	c.server.gate().BytesRead.Add(uint64(n))
	c.unclaimed.Add(uint64(n))
	return n, err
}

func (c *conn) SetReadDeadline(t time.Time) error {
	if c.frames.Load() != nil { // streams have their own deadlines
		return nil
	}
	c.interrupted.Store(!t.IsZero() && t.Unix() < 1e6)
	return c.Conn.SetReadDeadline(t)
}

func (c *conn) Write(p []byte) (n int, err error) {
	if f := c.frames.Load(); f == nil {
		c.midRequest.Store(false)
	} else {
		defer f.endWrite()
		if f.beginWrite(p); !c.batching.Load() { // the deadline of a stream cannot end a blocked write
			c.SetWriteDeadline(time.Now().Add(c.timeout))
		}
	}
	if n, err = c.batchConn.Write(p); errors.Is(err, os.ErrDeadlineExceeded) {
		c.server.gate().Timeouts.Add(1)
	}
	c.server.gate().BytesWritten.Add(uint64(n))
	if u := c.login.User(); u != nil {
		u.BytesWritten.Add(uint64(n))
	}
	return n, err
}

// claimInput counts the input since its last call for u. A request is read before its user is known.
func (c *conn) claimInput(u *admission.User) { u.BytesRead.Add(c.unclaimed.Swap(0)) }

// Close does not wait: closing TLS writes an alert, which may block.
func (c *conn) Close() error {
	c.closeOnce.Do(func() {
		c.idle.stop()
		c.meter.Close()
		go func() {
			c.batchConn.Close()
			c.server.roster.remove(c)
		}()
	})
	return nil
}

// cut closes c at once, and takes no lock.
func (c *conn) cut() {
	c.raw.Close()
	go c.Close()
}

type connKey struct{}

func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

func connOf(ctx context.Context) *conn { return ctx.Value(connKey{}).(*conn) }
