package admission

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"time"

	"weensydb/internal/base/chans"
)

// AcceptBatch is how many connections a listener accepts before the established ones are served again. The others
// wait in the kernel, where they cost nothing.
const AcceptBatch = 4

// Accept passes the connections of l to serve, until l is closed or stop is. After any other
// error, most likely a lack of file descriptors, it pauses, and counts that in the current Gate.
func Accept(l net.Listener, current func() *Gate, stop <-chan struct{}, logger *slog.Logger, serve func(net.Conn)) {
	var accepted uint64 // at the last error
	for pause, count := time.Duration(0), 1; ; count++ {
		c, err := l.Accept()
		if err == nil {
			pause = 0
			current().Dispatched.Add(1)
			serve(c)
			if count%AcceptBatch == 0 {
				current().yield()
			}
			continue
		}
		if chans.IsClosed(stop) || errors.Is(err, net.ErrClosed) {
			return
		}
		if n := current().Accepted.Load(); n != accepted { // an event loop accepts without returning from l.Accept
			accepted = n
			pause = 0
		}
		current().Pauses.Add(1)
		pause = min(max(2*pause, 5*time.Millisecond), time.Second)
		logger.Warn("cannot accept a connection", "error", err, "pause", pause)
		if !chans.ClosedWithin(stop, pause) {
			current().Paused.Add(uint64(pause.Microseconds()))
		}
	}
}

// yield lets established connections and waiting handshakes go first.
func (g *Gate) yield() {
	runtime.Gosched()
	g.turns <- struct{}{}
	<-g.turns
}

// Allows reports whether Limits.Allow admits the peer of c. Clients of a Unix socket are always allowed.
func (g *Gate) Allows(c net.Conn) bool {
	addr, ok := c.RemoteAddr().(*net.TCPAddr)
	if ok && !g.allows(addr.AddrPort().Addr()) {
		g.Barred.Add(1)
		return false
	}
	return true
}

func (g *Gate) allows(addr netip.Addr) bool {
	ip := addr.Unmap().WithZone("")
	return len(g.limits.Allow) == 0 || slices.ContainsFunc(g.limits.Allow, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// TryEnter is Allows and Enter for a caller that must not block. It admits a connection only if a
// place is free. Otherwise it counts nothing, and the caller must have Allows and Enter decide.
func (g *Gate) TryEnter(p *Place, addr netip.Addr, ip string) bool {
	if !g.allows(addr) {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.fullLocked() || g.addrFullLocked(ip) {
		return false
	}
	p.gate, p.ip = g, ip
	p.countLocked()
	g.Accepted.Add(1)
	return true
}

// Refuse runs explain in the background, which tells the client of c why it is refused and closes
// c. Beyond MaxRefusals, or without a descriptor to spare, it only closes c.
func (g *Gate) Refuse(c net.Conn, explain func()) {
	if !g.beginRefusal() {
		c.Close()
		return
	}
	go func() {
		explain()
		g.endRefusal()
	}()
}

// IP returns the host of a remote address that is written as "tcp:host:port", or "" for any other
// network. It is the address that Limits.MaxConnsPerAddr applies to.
func IP(remote string) string {
	addr, ok := strings.CutPrefix(remote, "tcp:")
	if !ok {
		return ""
	}
	return addr[:max(0, strings.LastIndexByte(addr, ':'))]
}
