package httpapi

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/base/sys/rawsock"
	"weensydb/internal/node/httpapi/h2"
)

// A conn is a client's connection, as net/http or package h2 sees it. It does TLS itself, so that the
// handshake is limited as on the other listeners.
type conn struct {
	net.Conn // with TLS, if the listener has that
	server   *Server
	raw      net.Conn
	ip       string
	remote   string // as "network:address"
	place    admission.Place
	meter    *admission.Meter
	calls    atomic.Int32 // in progress

	login     admission.Login // of the latest call
	unclaimed atomic.Uint64   // bytes that were read, and are not yet counted for a user

	// open sets these, before any request.
	input *bufio.Reader
	tls   *tls.ConnectionState // or nil
	http2 bool

	used        atomic.Bool // it has sent a request, or the preface of HTTP/2
	midRequest  atomic.Bool // input has arrived since the last reply
	interrupted atomic.Bool // the read deadline is no timeout, or has been counted as one
	reclaimed   atomic.Bool
	closeOnce   sync.Once
}

// maxUnsent is how many bytes the kernel queues for a client that does not read.
const maxUnsent = 32 << 10

func (s *Server) newConn(nc net.Conn) *conn {
	if socket, ok := nc.(*netconn.Socket); ok { // there is no TLS
		nc = socket.Conn
	}
	c := &conn{Conn: nc, server: s, raw: netconn.Raw(nc), remote: "tcp:" + nc.RemoteAddr().String()}
	c.ip = admission.IP(nc.RemoteAddr().Network() + ":" + nc.RemoteAddr().String())
	c.meter = admission.NewMeter(s.roster.allowance, &c.place, func() {
		if !c.reclaimed.Swap(true) {
			s.gate().Reclaimed[admission.StallReply].Add(1)
			c.cut()
		}
	})
	rawsock.LimitUnsent(c.raw, maxUnsent)
	return c
}

// serve serves an HTTP/2 connection, and passes any other to net/http.
func (c *conn) serve(http1 *queue) {
	s := c.server
	if err := c.open(); err != nil {
		c.cut()
		return
	}
	if !c.http2 {
		http1.put(c)
		return
	}
	c.used.Store(true)
	ctx := withConn(s.closing, c)
	ctx = context.WithValue(ctx, http.ServerContextKey, &s.http)
	ctx = context.WithValue(ctx, http.LocalAddrContextKey, c.LocalAddr())
	h2.Serve(ctx, c, h2.Config{
		Handler: s.http.Handler, Meter: c.meter, Logger: s.options.Logger, MaxHeaderBytes: maxHeaderBytes,
		ReadTimeout: s.http.ReadTimeout, WriteTimeout: s.http.WriteTimeout, IdleTimeout: s.http.IdleTimeout,
		OnTimeout: c.countTimeout,
	})
}

// open completes the TLS handshake and finds out the protocol.
func (c *conn) open() error {
	c.Conn.SetReadDeadline(time.Now().Add(c.server.http.ReadHeaderTimeout))
	defer c.Conn.SetReadDeadline(time.Time{})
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
	for n := 1; n <= len(h2.Preface); n++ {
		if start, err := c.input.Peek(n); err != nil || string(start) != h2.Preface[:n] {
			return err
		}
	}
	c.http2 = true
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

// countTimeout leaves out idle connections that have never been admitted, such as those of health checks.
func (c *conn) countTimeout(idle bool) {
	if !idle || c.place.Active() {
		c.server.gate().Timeouts.Add(1)
	}
}

func (c *conn) Read(p []byte) (n int, err error) {
	if n, err = c.input.Read(p); n > 0 {
		c.midRequest.Store(true)
	} else if errors.Is(err, os.ErrDeadlineExceeded) && !c.http2 && !c.interrupted.Swap(true) {
		c.countTimeout(!c.midRequest.Load())
	}
	c.server.gate().BytesRead.Add(uint64(n))
	c.unclaimed.Add(uint64(n))
	return n, err
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.interrupted.Store(h2.IsInterrupt(t))
	return c.Conn.SetReadDeadline(t)
}

func (c *conn) Write(p []byte) (n int, err error) {
	c.midRequest.Store(false)
	if n, err = c.Conn.Write(p); errors.Is(err, os.ErrDeadlineExceeded) {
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

// CloseWrite lets net/http end a connection without a reset.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Close does not wait: closing TLS writes an alert, which may block.
func (c *conn) Close() error {
	c.closeOnce.Do(func() {
		c.meter.Close()
		go func() {
			c.Conn.Close()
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
