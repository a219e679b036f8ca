package server

import (
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"

	"weensydb/internal/wire"
)

// loops are those of a Server: one for each thread.
type loops struct {
	all     []*loop
	running sync.WaitGroup
	holding atomic.Int32 // loops with a hold in progress
}

// open opens what the loops need. Without them the portable driver has all
// connections.
func (ls *loops) open(s *Server) {
	if s.portable {
		return
	}
	for range max(1, s.env.Threads) {
		l, err := newLoop(s)
		if err != nil {
			s.env.Logger.Warn("fewer event loops than threads", "loops", len(ls.all), "error", err)
			return
		}
		ls.all = append(ls.all, l)
	}
}

func (ls *loops) start() {
	for _, l := range ls.all {
		ls.running.Go(l.run)
	}
}

// stop ends the loops, which have no connections any more.
func (ls *loops) stop() {
	for _, l := range ls.all {
		l.end()
	}
	ls.running.Wait()
}

// take returns nc as a connection of the loop that has the fewest, or nil if it is
// neither a plain socket nor one with the server's own TLS.
func (ls *loops) take(s *Server, nc net.Conn, d wire.Dialect) peer {
	var secure *tls.Conn
	if t := transportOf(nc); t != nil {
		secure, nc = nc.(*tls.Conn), t.Conn
	}
	nc = unchecked(nc)
	switch nc := nc.(type) {
	case *net.TCPConn:
	case *net.UnixConn:
		if nc.LocalAddr().Network() != "unix" {
			return nil // not a stream
		}
	default:
		return nil
	}
	s.startLoops()
	if len(ls.all) == 0 {
		return nil
	}
	c := ls.least().newSock(d)
	c.init(nc.RemoteAddr(), nc.LocalAddr(), &s.env)
	if secure != nil {
		c.tls = &tlsSocket{Conn: nc, tls: secure}
	}
	return c
}

// unchecked removes a checkedConn, because a loop checks its calls itself.
func unchecked(nc net.Conn) net.Conn {
	if c, ok := nc.(checkedConn); ok {
		return c.Conn
	}
	return nc
}

// least returns the loop with the fewest connections.
func (ls *loops) least() *loop {
	least := ls.all[0]
	for _, l := range ls.all[1:] {
		if l.size.Load() < least.size.Load() {
			least = l
		}
	}
	return least
}
