package simnet

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"
)

// A Process owns sockets on a Host. It implements network.Network.
type Process struct {
	host *Host
	dead bool
}

// Start returns a new Process on h, which it powers on.
func (h *Host) Start() *Process {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if h.off {
		h.off = false
		h.net.rerouteLocked()
	}
	return &Process{host: h}
}

// Kill closes the sockets of p and refuses new ones, so that its goroutines cannot affect others.
func (p *Process) Kill() {
	p.host.net.mu.Lock()
	defer p.host.net.mu.Unlock()
	p.killLocked()
}

// keepAlive is after how long Go probes an idle connection by default.
const keepAlive = 15 * time.Second

// PowerOff is Kill without a last packet. A peer learns of it after the host's next start, from
// the answer to a write or to a keep-alive probe.
func (p *Process) PowerOff() {
	n := p.host.net
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		if c.owner == p && !c.closed {
			c.closed = true
			c.changed.notify()
			c.peer.dropInFlightLocked()
			time.AfterFunc(cmp.Or(c.peer.keepAlive, keepAlive), c.answerProbe)
		}
	}
	p.killLocked()
	p.host.off = true
	n.rerouteLocked()
}

func (p *Process) killLocked() {
	n := p.host.net
	p.dead = true
	for _, l := range n.listeners {
		if l.owner == p {
			l.backlog = nil // closed below, in a repeatable order
			l.closeLocked()
		}
	}
	for _, c := range n.conns {
		if c.owner == p {
			c.closeLocked()
		}
	}
}

// LookupHost implements network.Network.
func (p *Process) LookupHost(_ context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	n := p.host.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.names[host]) == 0 {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return slices.Clone(n.names[host]), nil
}

// Dial implements network.Network. Of the addresses of a name it tries only the first.
func (p *Process) Dial(ctx context.Context, address string) (net.Conn, error) {
	c, err := p.dial(ctx, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return c, nil
}

func (p *Process) dial(ctx context.Context, address string) (*conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := p.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	to, err := netip.ParseAddrPort(net.JoinHostPort(ips[0], port))
	if err != nil {
		return nil, err
	}
	n := p.host.net
	n.mu.Lock()
	n.dials++
	wait := n.delayLocked() + n.delayLocked()
	n.mu.Unlock()
	for ; ; wait = maxRetransmission {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(wait):
		}
		c, err := p.connect(to)
		if c != nil || err != nil {
			return c, err
		}
	}
}

// connect returns neither a connection nor an error if a packet is lost.
func (p *Process) connect(to netip.AddrPort) (*conn, error) {
	n := p.host.net
	n.mu.Lock()
	defer n.mu.Unlock()
	target, l := n.hosts[to.Addr()], n.listeners[to]
	switch {
	case p.dead:
		return nil, syscall.ENETDOWN
	case target == nil:
		return nil, syscall.EHOSTUNREACH
	case !n.passesLocked(p.host, target) || !n.passesLocked(target, p.host):
		return nil, nil
	case l == nil:
		return nil, syscall.ECONNREFUSED
	}
	window := n.window
	if p.host == n.Clients {
		window = defaultWindow
	}
	p.host.dials++
	near := newConn(p, netip.AddrPortFrom(p.host.IP, 1<<15|uint16(p.host.dials)), window)
	far := newConn(l.owner, to, window)
	near.peer, far.peer = far, near
	n.conns = append(n.conns, near, far)
	l.backlog = append(l.backlog, far)
	l.changed.notify()
	return near, nil
}

// A Listener is a net.Listener whose deadline interrupts Accept.
type Listener interface {
	net.Listener
	SetDeadline(time.Time) error
}

type listener struct {
	owner    *Process
	addr     netip.AddrPort
	changed  signal
	backlog  []*conn
	deadline time.Time
	closed   bool
}

// Listen listens on the port of an address. The host in it is ignored.
func (p *Process) Listen(address string) (Listener, error) {
	_, port, _ := net.SplitHostPort(address)
	addr, err := netip.ParseAddrPort(net.JoinHostPort(p.host.IP.String(), port))
	if err != nil {
		return nil, err
	}
	n := p.host.net
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case p.dead:
		return nil, syscall.ENETDOWN
	case n.listeners[addr] != nil:
		return nil, syscall.EADDRINUSE
	}
	l := &listener{owner: p, addr: addr}
	n.listeners[addr] = l
	return l, nil
}

func (l *listener) Accept() (net.Conn, error) {
	n := l.owner.host.net
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		switch {
		case l.closed:
			return nil, net.ErrClosed
		case hasPassed(l.deadline):
			return nil, os.ErrDeadlineExceeded
		case len(l.backlog) > 0:
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
		n.waitLocked(&l.changed, l.deadline)
	}
}

func (l *listener) SetDeadline(t time.Time) error {
	l.owner.host.net.mu.Lock()
	defer l.owner.host.net.mu.Unlock()
	l.deadline = t
	l.changed.notify()
	return nil
}

func (l *listener) Close() error {
	l.owner.host.net.mu.Lock()
	defer l.owner.host.net.mu.Unlock()
	l.closeLocked()
	return nil
}

func (l *listener) closeLocked() {
	if l.closed {
		return
	}
	l.closed = true
	delete(l.owner.host.net.listeners, l.addr)
	for _, c := range l.backlog {
		c.closeLocked()
	}
	l.changed.notify()
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }
