package server

import (
	"container/list"
	"strings"
	"time"
)

// silentGrace is how long a new connection may stay without a request before it can lose its
// place to another.
const silentGrace = 2 * time.Second

// A gate holds the state of the connection limits. Server.mu guards it.
type gate struct {
	perAddr   map[string]int         // open connections by IP address; nil if there is no such limit
	newcomers list.List              // of newcomer, oldest first; active ones are removed lazily
	leaving   map[peer]chan struct{} // dropped connections; the channel is closed on removal
}

type newcomer struct {
	peer
	opened time.Time
}

// noteRequests marks c as active if its session has started a request since served, or is
// receiving a large one. A client that must log in stays silent until it has.
func (c *client) noteRequests(s *Session, served uint64) {
	if !c.active.Load() && (s.served != served || len(s.in) >= smallBuffer) && !s.anonymous() {
		c.active.Store(true)
	}
}

// ip returns the client's IP address, or "" if it is not connected by TCP.
func (c *client) ip() string {
	addr, ok := strings.CutPrefix(c.remote, "tcp:")
	if !ok {
		return ""
	}
	return addr[:max(0, strings.LastIndexByte(addr, ':'))]
}

func (g *gate) add(p peer) {
	c := p.about()
	g.prune()
	c.newcomer = g.newcomers.PushBack(newcomer{p, time.Now()})
	if ip := c.ip(); g.perAddr != nil && ip != "" {
		g.perAddr[ip]++
	}
}

func (g *gate) remove(p peer) {
	c := p.about()
	g.unlist(c)
	if ip := c.ip(); g.perAddr[ip] > 1 {
		g.perAddr[ip]--
	} else {
		delete(g.perAddr, ip)
	}
	if gone, ok := g.leaving[p]; ok {
		close(gone)
		delete(g.leaving, p)
	}
}

func (g *gate) unlist(c *client) {
	if c.newcomer != nil {
		g.newcomers.Remove(c.newcomer)
		c.newcomer = nil
	}
}

// prune removes active connections from the front of newcomers, and returns the first silent one.
func (g *gate) prune() (oldest newcomer, ok bool) {
	for g.newcomers.Len() > 0 {
		oldest = g.newcomers.Front().Value.(newcomer)
		if !oldest.about().active.Load() {
			return oldest, true
		}
		g.unlist(oldest.about())
	}
	return newcomer{}, false
}

// addrFullLocked reports whether the address of p has reached its limit.
func (s *Server) addrFullLocked(p peer) bool {
	return s.gate.perAddr != nil && s.gate.perAddr[p.about().ip()] >= s.env.MaxConnsPerAddr
}

// dropSilent makes room for p by closing the oldest connection that has outlasted silentGrace
// without a request. It returns false if there is none, or if that would not admit p.
func (s *Server) dropSilent(p peer) bool {
	s.mu.Lock()
	oldest, ok := s.gate.prune()
	if !ok || s.closing || s.addrFullLocked(p) || time.Since(oldest.opened) < silentGrace {
		s.mu.Unlock()
		return false
	}
	gone := make(chan struct{})
	s.gate.leaving[oldest.peer] = gone
	s.gate.unlist(oldest.about())
	s.mu.Unlock()
	s.env.stats.silentKicks.Add(1)
	oldest.cut()
	<-gone // its descriptor is free
	return true
}
