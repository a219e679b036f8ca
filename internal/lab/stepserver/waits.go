package stepserver

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
)

// A waitGraph records what each connection is waiting for. It only observes: it tells
// a blocked server from a slow one, and never resolves a wait.
type waitGraph struct {
	closing chan struct{} // closed by Server.Close

	mu       sync.Mutex
	conns    map[string]*conn // the open connections, by name
	listener mutex            // in step 1, its holder keeps others from being accepted
}

// A mutex is like sync.Mutex, but records its holder. It is not reentrant.
type mutex struct {
	name   string
	slot   chan struct{} // full while locked
	holder *conn         // guarded by waitGraph.mu
}

func newMutex(name string) mutex { return mutex{name: name, slot: make(chan struct{}, 1)} }

func (g *waitGraph) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
}

// lock acquires m. If the server is closed first, it ends the goroutine, so that even
// a deadlocked server can stop.
func (c *conn) lock(m *mutex) {
	c.graph.update(func() { c.wantsLock = m })
	select {
	case m.slot <- struct{}{}:
		c.graph.update(func() { c.wantsLock, m.holder = nil, c })
	case <-c.graph.closing:
		runtime.Goexit()
	}
}

func (c *conn) unlock(m *mutex) {
	c.graph.update(func() { m.holder = nil })
	<-m.slot
}

// waitForClient records, until done is called, that c needs its client to act.
func (c *conn) waitForClient(action string) (done func()) {
	c.graph.update(func() { c.wantsClient = action })
	return func() { c.graph.update(func() { c.wantsClient = "" }) }
}

// A Wait explains why a connection cannot proceed.
type Wait struct {
	Chain    string // the locks and their holders, as a sentence
	Deadlock bool   // the chain ends in a cycle; otherwise it ends at another client
}

// WaitOf reports whether the client with the given local address is waiting for another
// client or is deadlocked. A wait for a lock whose holder is running does not count.
func (s *Server) WaitOf(client string) (Wait, bool) {
	g := &s.graph
	g.mu.Lock()
	defer g.mu.Unlock()
	c := g.conns[client]
	if c == nil { // not accepted yet
		c = &conn{name: client, wantsLock: &g.listener}
	}
	return c.waitLocked()
}

// Waits returns the waits of all accepted connections, ordered by address.
func (s *Server) Waits() []Wait {
	g := &s.graph
	g.mu.Lock()
	defer g.mu.Unlock()
	var waits []Wait
	for _, name := range slices.Sorted(maps.Keys(g.conns)) {
		if w, ok := g.conns[name].waitLocked(); ok {
			waits = append(waits, w)
		}
	}
	return waits
}

// waitLocked follows the edges from c: to the lock that it wants, to that lock's holder, and so on.
func (c *conn) waitLocked() (Wait, bool) {
	chain := c.name
	seen := map[*conn]bool{c: true}
	for c.wantsLock != nil && c.wantsLock.holder != nil {
		m := c.wantsLock
		c = m.holder
		chain += fmt.Sprintf(" waits for %s, held by %s", m.name, c.name)
		switch {
		case seen[c]:
			return Wait{Chain: chain + ": deadlock", Deadlock: true}, true
		case c.wantsClient != "":
			return Wait{Chain: chain + ", which waits for its client to " + c.wantsClient}, true
		}
		seen[c] = true
		chain += ", which"
	}
	return Wait{}, false
}
