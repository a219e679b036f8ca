package network

import (
	"slices"

	"weensydb/machine"
)

// Router forwards IP packets between subnets.
type Router struct {
	MAC    MAC // on all its subnets
	Routes Routes

	// If Public is set, packets that leave the subnet Private get it as their source (NAT).
	Public  Addr
	Private Prefix

	FirstMatch bool // a bug: it takes the first matching route
	KeepTTL    bool // a bug: it does not decrement the TTL

	mappings []Endpoint // the private endpoint of each public port, from firstPublicPort
}

const firstPublicPort = 61000

// Step forwards a packet: it decrements the TTL, applies NAT if that is configured, and sends the
// packet along the route with the longest matching prefix.
func (r *Router) Step(e machine.Event) (out machine.Effects) {
	p, ok := arrived(e)
	if !ok || p.ToMAC != r.MAC {
		return out
	}
	if !r.KeepTTL {
		if p.TTL <= 1 {
			notify(&out, Dropped("its TTL has expired"))
			return out
		}
		p.TTL--
	}
	if r.Public != 0 && !r.translate(&p) {
		notify(&out, Dropped("no NAT mapping for "+p.To.String()))
		return out
	}
	route, ok := r.Routes.LongestMatch(p.To.Addr)
	if r.FirstMatch {
		route, ok = r.Routes.firstMatch(p.To.Addr)
	}
	if !ok {
		notify(&out, noRoute(p.To.Addr))
		return out
	}
	route.send(r.MAC, p, &out)
	notify(&out, p.To.Addr.String()+" matches "+route.Prefix.String())
	return out
}

// translate applies NAT. It reports false for a packet from outside that no mapping admits.
func (r *Router) translate(p *Packet) bool {
	if !r.Private.Contains(p.From.Addr) {
		i := int(p.To.Port) - firstPublicPort
		if p.To.Addr != r.Public || i < 0 || i >= len(r.mappings) {
			return false
		}
		p.readdress(p.From, r.mappings[i])
	} else if !r.Private.Contains(p.To.Addr) {
		i := slices.Index(r.mappings, p.From)
		if i < 0 {
			i, r.mappings = len(r.mappings), append(r.mappings, p.From)
		}
		p.readdress(r.public(i), p.To)
	}
	return true
}

func (r *Router) public(mapping int) Endpoint {
	return Endpoint{r.Public, uint16(firstPublicPort + mapping)}
}

// State implements machine.Machine.
func (r *Router) State() any {
	var state struct {
		Routes []string `json:"routes"`
		NAT    []string `json:"nat,omitempty"`
	}
	for _, route := range r.Routes {
		state.Routes = append(state.Routes, route.Prefix.String()+" to "+string(route.Link))
	}
	for i, private := range r.mappings {
		state.NAT = append(state.NAT, private.String()+" as "+r.public(i).String())
	}
	return state
}

// Clone implements machine.Machine.
func (r *Router) Clone() machine.Machine {
	clone := *r
	clone.mappings = slices.Clone(r.mappings)
	return &clone
}
