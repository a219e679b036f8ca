package simnet

import (
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"
)

// maxPacket is the size in bytes in which a large write arrives.
const maxPacket = 16 << 10

// A packet without data is the end of a stream, or a reset.
type packet struct {
	arrival time.Time // zero while it cannot pass
	data    []byte
	unsent  int // bytes that have yet to pass a throttle
}

func (p *packet) arrived() bool { return p != nil && hasPassed(p.arrival) }

// due returns the time of arrival, or zero.
func (p *packet) due() time.Time {
	if p == nil {
		return time.Time{}
	}
	return p.arrival
}

// A conn is one end of a connection.
type conn struct {
	net     *Network
	owner   *Process
	local   netip.AddrPort
	peer    *conn
	window  int
	writing chan struct{} // holds a token during a write

	changed                     signal
	readDeadline, writeDeadline time.Time
	in                          []*packet
	unread                      int     // bytes of in
	reset                       *packet // from the peer, or nil
	shut, closed                bool
	keepAlive                   time.Duration // 0: the default
	backlog                     []*packet     // that it has sent, and that wait in a throttle
}

func newConn(owner *Process, local netip.AddrPort, window int) *conn {
	return &conn{net: owner.host.net, owner: owner, local: local, window: window, writing: make(chan struct{}, 1)}
}

// packets returns what c has not read yet.
func (c *conn) packets() []*packet {
	if c.reset == nil {
		return c.in
	}
	return append(slices.Clip(c.in), c.reset)
}

func (c *conn) first() *packet {
	if len(c.in) == 0 {
		return nil
	}
	return c.in[0]
}

func (c *conn) newPacketLocked(data []byte) *packet {
	return &packet{arrival: c.owner.host.transmitLocked(c.peer.owner.host, len(data)), data: data}
}

func (c *conn) sendLocked(data []byte) {
	p, to := &packet{data: data}, c.peer
	if t := c.owner.host.throttleTo(to.owner.host); t != nil {
		t.addLocked(c, p)
	} else {
		p = c.newPacketLocked(data)
	}
	to.in = append(to.in, p)
	to.unread += len(data)
	if len(to.in) == 1 {
		to.changed.notify()
	}
}

// sendResetLocked sends a reset, which does not overtake the data before it.
func (c *conn) sendResetLocked() {
	if c.peer.reset != nil {
		return
	}
	reset := c.newPacketLocked(nil)
	for _, p := range c.peer.in {
		if !reset.arrival.IsZero() && p.arrival.After(reset.arrival) {
			reset.arrival = p.arrival
		}
	}
	c.peer.reset = reset
	c.peer.changed.notify()
}

// answerProbe tells the peer that c no longer exists.
func (c *conn) answerProbe() {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.sendResetLocked()
}

func (c *conn) dropInFlightLocked() {
	lost := slices.IndexFunc(c.in, func(p *packet) bool { return !p.arrived() })
	if lost >= 0 {
		c.in = c.in[:lost]
	}
}

func (c *conn) breakLocked() {
	c.dropInFlightLocked()
	c.shut = true
	c.reset = &packet{arrival: time.Now()}
	c.changed.notify()
}

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func (c *conn) Read(b []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for {
		switch first := c.first(); {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case hasPassed(c.readDeadline):
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case first.arrived() && first.data == nil:
			return 0, io.EOF
		case first.arrived() || len(b) == 0:
			return c.takeLocked(b), nil
		case c.reset.arrived():
			return 0, c.opError("read", syscall.ECONNRESET)
		}
		c.net.waitLocked(&c.changed, c.readDeadline, c.first().due(), c.reset.due())
	}
}

// takeLocked moves the data that has arrived to b.
func (c *conn) takeLocked(b []byte) (taken int) {
	for p := c.first(); taken < len(b) && p.arrived() && p.data != nil; p = c.first() {
		n := copy(b[taken:], p.data)
		taken += n
		p.data = p.data[n:]
		if len(p.data) == 0 {
			c.in = c.in[1:]
		}
	}
	if c.unread >= c.window {
		c.peer.changed.notify()
	}
	c.unread -= taken
	return taken
}

func (c *conn) Write(b []byte) (sent int, err error) {
	c.writing <- struct{}{}
	defer func() { <-c.writing }()
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for {
		size := min(len(b)-sent, c.window-c.peer.unread, maxPacket)
		switch {
		case c.closed:
			return sent, c.opError("write", net.ErrClosed)
		case hasPassed(c.writeDeadline):
			return sent, c.opError("write", os.ErrDeadlineExceeded)
		case c.reset.arrived():
			return sent, c.opError("write", syscall.ECONNRESET)
		case c.shut:
			return sent, c.opError("write", syscall.EPIPE)
		case sent == len(b):
			return sent, nil
		case size > 0:
			c.sendLocked(slices.Clone(b[sent : sent+size]))
			sent += size
		default:
			c.net.waitLocked(&c.changed, c.writeDeadline, c.reset.due())
		}
		if c.peer.closed {
			c.peer.sendResetLocked()
		}
	}
}

// closeLocked resets the connection if data is unread, as Linux does.
func (c *conn) closeLocked() {
	if c.closed {
		return
	}
	first := c.first()
	if !first.arrived() || first.data == nil {
		c.shutLocked()
	}
	if c.unread > 0 {
		c.sendResetLocked()
	}
	c.closed = true
	c.changed.notify()
}

func (c *conn) shutLocked() {
	if !c.shut {
		c.shut = true
		c.sendLocked(nil)
	}
}

// change runs f under the lock, unless c is closed.
func (c *conn) change(f func()) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	f()
	c.changed.notify()
	return nil
}

func (c *conn) Close() error         { return c.change(c.closeLocked) }
func (c *conn) CloseWrite() error    { return c.change(c.shutLocked) }
func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.peer.local) }

func (c *conn) SetKeepAliveConfig(config net.KeepAliveConfig) error {
	return c.change(func() { c.keepAlive = config.Idle })
}

func (c *conn) SetDeadline(t time.Time) error {
	return c.change(func() { c.readDeadline, c.writeDeadline = t, t })
}

func (c *conn) SetReadDeadline(t time.Time) error  { return c.change(func() { c.readDeadline = t }) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.change(func() { c.writeDeadline = t }) }
