package node

import (
	"maps"
	"net"
	"slices"
	"sync"

	"weensydb/machine"
)

// maxStrangers bounds the connections of which nobody knows yet whether they are a peer's.
const maxStrangers = 64

// callers are the connections that others have opened: one of each peer, and some
// strangers. A newer one takes the place of an older.
type callers struct {
	mu        sync.Mutex // guards the rest
	strangers []net.Conn // oldest first
	peers     map[machine.NodeID]net.Conn
}

// add lets a stranger in.
func (c *callers) add(conn net.Conn) {
	c.mu.Lock()
	c.strangers = append(c.strangers, conn)
	var oldest net.Conn
	if len(c.strangers) > maxStrangers {
		oldest, c.strangers = c.strangers[0], c.strangers[1:]
	}
	c.mu.Unlock()
	if oldest != nil {
		oldest.Close()
	}
}

// isPeer notes that a stranger has turned out to be a peer.
func (c *callers) isPeer(conn net.Conn, id machine.NodeID) {
	c.mu.Lock()
	c.strangers = slices.DeleteFunc(c.strangers, func(other net.Conn) bool { return other == conn })
	older := c.peers[id]
	c.peers[id] = conn
	c.mu.Unlock()
	if older != nil {
		older.Close()
	}
}

// remove forgets a connection that has ended.
func (c *callers) remove(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.strangers = slices.DeleteFunc(c.strangers, func(other net.Conn) bool { return other == conn })
	maps.DeleteFunc(c.peers, func(_ machine.NodeID, other net.Conn) bool { return other == conn })
}
