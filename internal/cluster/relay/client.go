package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/base/sys/handover"
	"weensydb/internal/wire"
)

const (
	// handshakeTimeout limits a client's TLS handshake, unless RequestTimeout is shorter.
	handshakeTimeout = 10 * time.Second

	// retryPause is the time between attempts to reach the same leader. It doubles up to maxRetryPause.
	retryPause    = 20 * time.Millisecond
	maxRetryPause = 320 * time.Millisecond

	// lingerTime is how long input is discarded before a connection is closed, because a reset
	// could destroy the last reply. During Shutdown it is shutdownLinger.
	lingerTime     = time.Second
	shutdownLinger = 100 * time.Millisecond
)

// A client is a connection that no local Server has taken.
type client struct {
	front    *Front
	raw      net.Conn
	conn     net.Conn // raw, or TLS over it after the handshake
	dialect  wire.Dialect
	place    *admission.Place
	origin   *handover.Origin // set by identify
	watching atomic.Bool      // its last request is a watch

	// Front.mu guards the rest.
	leader   uint64
	upstream net.Conn // the socket of the connection to leader, or nil
}

// run finds a leader for c, and serves c until it is closed or a local Server has it.
func (c *client) run() {
	f := c.front
	ctx, cancel := context.WithTimeout(f.ctx, f.config.Wait)
	defer cancel()
	for pause := retryPause; f.ctx.Err() == nil; {
		v := f.view.Load()
		var retry <-chan time.Time
		switch {
		case v.Local != nil:
			if c.handOver(v) {
				return
			}
		case v.Leader != 0:
			if !c.identify() {
				return
			}
			if up := c.connect(ctx, v); up != nil {
				c.relay(up)
				return
			}
			retry, pause = time.After(pause), min(2*pause, maxRetryPause)
		}
		select {
		case <-v.ctx.Done():
			continue
		case <-retry:
			if ctx.Err() == nil {
				continue
			}
		case <-ctx.Done():
		}
		break
	}
	f.noLeader.Add(1)
	c.refuse(wire.ErrNoLeader)
}

// handOver passes c to the local Server, which gives it a place of its own. It reports whether c
// needs nothing more.
func (c *client) handOver(v *view) bool {
	c.leave()
	if v.Local.Adopt(c.conn, c.dialect, c.origin) {
		return true
	}
	if c.enter() {
		return false
	}
	c.refuse(wire.ErrManyConns)
	return true
}

// identify completes the TLS handshake, if there is one, and sets c.origin. It closes c if that fails.
func (c *client) identify() bool {
	if c.origin != nil {
		return true
	}
	f, guard := c.front, c.front.config.Server.Guard
	o := &handover.Origin{Remote: address(c.raw.RemoteAddr()), Local: address(c.raw.LocalAddr())}
	if guard.Secures(c.raw.LocalAddr()) {
		c.expectInput()
		tc := guard.Server(&handover.Socket{Conn: c.raw})
		c.raw.SetDeadline(time.Now().Add(min(handshakeTimeout, f.config.Server.RequestTimeout)))
		stop := context.AfterFunc(f.ctx, func() { c.raw.Close() })
		err := admission.Handshake(tc, f.gate)
		if !stop() || err != nil {
			if f.ctx.Err() == nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
				f.gate.HandshakeErrors.Add(1)
				f.warn("TLS handshake failed", c.raw.RemoteAddr(), err)
			}
			c.closeGently()
			return false
		}
		c.raw.SetDeadline(time.Time{})
		c.place.Activate()
		state := tc.ConnectionState()
		c.conn, o.User, o.Verified = tc, guard.CertificateName(&state), guard.HasClientCA()
		o.NeedsLogin = o.Verified && len(state.VerifiedChains) == 0
	}
	c.origin = o
	return true
}

func address(a net.Addr) string { return a.Network() + ":" + a.String() }

// connect returns a connection on which the leader of v serves c, or nil.
func (c *client) connect(ctx context.Context, v *view) net.Conn {
	f := c.front
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(v.ctx, cancel)()
	r := request{Origin: *c.origin, Dialect: c.dialect}
	r.Relay = f.id
	up, err := f.open(ctx, v.Leader, &r)
	if err != nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if v.ctx.Err() != nil { // SetRoute or Shutdown would not know of this relay
		handover.Raw(up).Close()
		return nil
	}
	c.leader, c.upstream = v.Leader, handover.Raw(up)
	return up
}

// refuse sends an error line and closes c.
func (c *client) refuse(line string) {
	cut := time.AfterFunc(2*lingerTime, func() { c.raw.Close() })
	defer cut.Stop()
	if !c.identify() {
		return
	}
	if line != wire.ErrNoLeader || !c.misreadsError() {
		c.conn.Write(wire.AppendLine(nil, line))
	}
	c.closeGently()
}

// misreadsError reports whether c could take an error line for a miss. It consumes the first request.
func (c *client) misreadsError() bool {
	if c.dialect == wire.Weensy {
		return false
	}
	input := make([]byte, minBuffer)
	c.conn.SetReadDeadline(time.Now().Add(shutdownLinger))
	n, _ := c.conn.Read(input) // without input, the request is unknown
	return backend.ErrorReadsAsMiss(input[:n])
}

// closeGently closes the sending side, and discards input until the client closes too.
func (c *client) closeGently() {
	closeWrite(c.conn)
	defer c.linger()()
	io.Copy(io.Discard, c.raw)
	c.raw.Close()
}

// linger makes reads from the client fail soon.
func (c *client) linger() (stop func() bool) {
	c.raw.SetReadDeadline(time.Now().Add(lingerTime))
	return context.AfterFunc(c.front.ctx, func() { c.raw.SetReadDeadline(time.Now().Add(shutdownLinger)) })
}

// cut closes c at once. The caller holds Front.mu.
func (c *client) cut() {
	c.raw.Close()
	if c.upstream != nil {
		c.upstream.Close()
	}
}
