package relay

import (
	"net"

	"weensydb/internal/backend/admission"
	"weensydb/internal/wire"
)

// clients are the connections that wait for a leader or are relayed. Front.mu guards them.
type clients map[*client]struct{}

// admit applies the allow list and the connection limits, and routes nc in the background.
// Its caller is one of f.tasks.
func (f *Front) admit(nc net.Conn, d wire.Dialect) {
	c := &client{front: f, raw: nc, conn: nc, dialect: d}
	switch {
	case !f.gate.Allows(nc):
		nc.Close()
	case !c.enter():
		f.gate.Refuse(nc, func() { c.refuse(wire.ErrManyConns) })
	default:
		f.tasks.Go(func() {
			defer c.leave()
			c.run()
		})
	}
}

// enter takes a place for c, and the descriptor for a connection to the leader. It takes that in advance,
// because the clients that wait for a leader could otherwise leave none for each other.
func (c *client) enter() bool {
	f := c.front
	c.place = new(admission.Place)
	if !f.gate.Enter(c.place, admission.IP(address(c.raw.RemoteAddr()))) {
		return false
	}
	doubled := c.place.TakeSecondDescriptor()
	if !doubled {
		c.place.Leave()
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.clients[c] = struct{}{}
	return true
}

func (c *client) leave() {
	c.place.Leave()
	c.front.mu.Lock()
	defer c.front.mu.Unlock()
	delete(c.front.clients, c)
}

// expectInput lets c lose its place to another connection if it stays silent.
func (c *client) expectInput() {
	place := c.place
	place.ExpectRequest(func() {
		c.front.mu.Lock()
		c.cut()
		c.front.mu.Unlock()
		place.Leave()
	})
}

// leaders returns the nodes that connections are relayed to.
func (all clients) leaders() map[uint64]bool {
	nodes := map[uint64]bool{}
	for c := range all {
		if c.upstream != nil {
			nodes[c.leader] = true
		}
	}
	return nodes
}

// disconnect closes the connections to a node. Each relay then closes its client gently.
func (all clients) disconnect(node uint64) {
	for c := range all {
		if c.upstream != nil && c.leader == node {
			c.upstream.Close()
		}
	}
}
