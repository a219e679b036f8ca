package admission

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// MaxRefusals limits how many refused connections are told the reason at a time.
const MaxRefusals = 64

// Accept passes the connections of l to serve, until l is closed or stop is. After any other
// error, most likely a lack of file descriptors, it pauses, and counts that in the current Gate.
func Accept(l net.Listener, current func() *Gate, stop <-chan struct{}, logger *slog.Logger, serve func(net.Conn)) {
	for pause := time.Duration(0); ; {
		c, err := l.Accept()
		if err == nil {
			pause = 0
			serve(c)
			continue
		}
		if isClosed(stop) || errors.Is(err, net.ErrClosed) {
			return
		}
		current().Pauses.Add(1)
		pause = min(max(2*pause, 5*time.Millisecond), time.Second)
		logger.Warn("cannot accept a connection", "error", err, "pause", pause)
		select {
		case <-time.After(pause):
			current().Paused.Add(uint64(pause.Microseconds()))
		case <-stop:
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Allows reports whether Limits.Allow admits the peer of c. Clients of a Unix socket are always allowed.
func (g *Gate) Allows(c net.Conn) bool {
	addr, ok := c.RemoteAddr().(*net.TCPAddr)
	if !ok || len(g.limits.Allow) == 0 {
		return true
	}
	ip := addr.AddrPort().Addr().Unmap().WithZone("")
	if ok = slices.ContainsFunc(g.limits.Allow, func(p netip.Prefix) bool { return p.Contains(ip) }); !ok {
		g.Barred.Add(1)
	}
	return ok
}

// Refuse runs explain in the background, which tells the client of c why it is refused and closes
// c. Beyond MaxRefusals, it only closes c.
func (g *Gate) Refuse(c net.Conn, explain func()) {
	select {
	case g.refusals <- struct{}{}:
		go func() {
			explain()
			<-g.refusals
		}()
	default:
		c.Close()
	}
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
