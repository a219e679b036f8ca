package network

import (
	"cmp"

	"weensydb/machine"
)

// Route says where to send packets for a subnet.
type Route struct {
	Prefix Prefix
	Link   machine.NodeID // the node at the other end of the cable
	Via    Addr           // the next router; 0 if the subnet is directly connected
}

// Routes is a routing table.
type Routes []Route

// LongestMatch returns the most specific route that contains the address.
func (routes Routes) LongestMatch(a Addr) (best Route, ok bool) {
	for _, r := range routes {
		if r.Prefix.Contains(a) && (!ok || r.Prefix.Bits > best.Prefix.Bits) {
			best, ok = r, true
		}
	}
	return best, ok
}

// firstMatch is the wrong way to search a table: its result depends on the order of the routes.
func (routes Routes) firstMatch(a Addr) (Route, bool) {
	for _, r := range routes {
		if r.Prefix.Contains(a) {
			return r, true
		}
	}
	return Route{}, false
}

// send puts the packet into a frame for the next hop.
func (r Route) send(from MAC, p Packet, out *machine.Effects) {
	p.FromMAC, p.ToMAC = from, cmp.Or(r.Via, p.To.Addr).MAC()
	p.sendTo(r.Link, out)
}

func noRoute(a Addr) Dropped { return Dropped("no route to " + a.String()) }

const (
	defaultTTL = 64
	clientPort = 49152 // the first dynamic port
)

// Interface is the address and the routing table of a host.
type Interface struct {
	Addr   Addr
	Routes Routes
}

// send sends a packet that originates at this host.
func (i Interface) send(p Packet, out *machine.Effects) {
	route, ok := i.Routes.LongestMatch(p.To.Addr)
	if !ok {
		notify(out, noRoute(p.To.Addr))
		return
	}
	p.From.Addr, p.TTL = i.Addr, cmp.Or(p.TTL, defaultTTL)
	p.seal()
	route.send(i.Addr.MAC(), p, out)
}
