package lab

import (
	"fmt"
	"slices"
	"time"

	"weensydb/internal/lab/models/network"
	"weensydb/machine"
	"weensydb/sim"
)

func internetLayer() *Protocol {
	return &Protocol{
		Name:  "network",
		Title: "IP: subnets, longest-prefix match, TTL and NAT",
		Facts: []Fact{
			{"states", "A routing table maps subnets to next hops. A host sends directly within its subnet, and otherwise to its " +
				"router. A NAT router also has a mapping from private addresses and ports to public ports."},
			{"messages", "DATAGRAM is a UDP packet in an Ethernet frame. Each router replaces the Ethernet addresses and decrements the TTL."},
			{"cost", "One message per cable that a packet crosses."},
			{"failure model", "Packets may be delayed and reordered. IP does not repair a loss; the stream scenarios do."},
			{"limitations", "Routes are static, mappings never expire, and there is no ICMP and no fragmentation."},
			{"remedy", "Routing protocols, such as OSPF and BGP, compute the routes. ICMP tells a sender why its packet was dropped."},
			{"source", "RFC 791 (IP), RFC 1812 (routers) and RFC 3022 (NAT)."},
		},
		Scenarios: []Scenario{
			{
				Name: "first-match", Line: "a router takes the first matching route and misdirects a packet",
				Lesson: "The server's address 10.1.2.10 matches both 10.0.0.0/8 and 10.1.2.0/24. This router takes the first of " +
					"them, so the packet goes to the office. The scenario longest-prefix cures this.",
				World: in(reordering, routerWorld(true), datagramsArrive),
			},
			{
				Name: "longest-prefix", Line: "the most specific route wins",
				Lesson: "The client reaches its peer in the same subnet without the router. The other two packets take its default " +
					"route. At the router, 10.9.9.5 matches only 10.0.0.0/8. The address 10.1.2.10 also matches 10.1.2.0/24, which is longer and wins.",
				World: in(reordering, costs(routerWorld(false), 11, 0), ""),
			},
			{
				Name: "routing-loop", Line: "two routers pass a packet back and forth forever",
				Lesson: "Each router believes that the other leads to 10.0.0.0/8. These routers do not decrement the TTL, so " +
					"the packet circulates until the run is stopped. The scenario ttl cures this.",
				World: in(reordering, loopWorld(true), packetsLeave),
			},
			{
				Name: "ttl", Line: "the time to live removes a packet from a loop",
				Lesson: "The routes are as wrong as in routing-loop, but each router decrements the TTL. The packet starts with " +
					"6, and is dropped after 6 hops. It is not delivered, but it no longer uses the link.",
				World: in(reordering, costs(loopWorld(false), loopTTL, 0), ""),
			},
			{
				Name: "private-address", Line: "a reply cannot reach a private address",
				Lesson: "Hosts a and b have addresses in 192.168.1.0/24, which the public network does not route. Their packets " +
					"reach the server, but it has no route for the replies. The scenario nat cures this.",
				World: in(reordering, natWorld(0), datagramsArrive),
			},
			{
				Name: "nat", Line: "two hosts share one public address",
				Lesson: "The router replaces each private source with its own address 203.0.113.1 and a port of its choice, and " +
					"adjusts the checksum. Both hosts use port 49152, but the public port of a reply tells which host it is for.",
				World: in(reordering, natWorld(natAddr), ""),
			},
		},
	}
}

func routerWorld(firstMatch bool) *sim.Scenario {
	peer := network.Endpoint{Addr: homeAddr(3), Port: servicePort}
	office := network.Endpoint{Addr: network.IP(10, 9, 9, 5), Port: servicePort}
	server := network.Endpoint{Addr: network.IP(10, 1, 2, 10), Port: servicePort}
	s := networkOf(
		device{"client", &network.Host{Interface: homeInterface(2, "switch")}},
		device{"peer", &network.Host{Interface: homeInterface(3, "switch")}},
		device{"switch", &network.Switch{Ports: []machine.NodeID{"client", "peer", "router"}}},
		device{"router", &network.Router{MAC: 1, FirstMatch: firstMatch, Routes: network.Routes{
			{Prefix: homeNet, Link: "switch"},
			{Prefix: network.Prefix{Addr: network.IP(10, 0, 0, 0), Bits: 8}, Link: "office"},
			{Prefix: network.Prefix{Addr: network.IP(10, 1, 2, 0), Bits: 24}, Link: "server"},
		}}},
		device{"office", &network.Host{Interface: network.Interface{Addr: office.Addr}}},
		device{"server", &network.Host{Interface: network.Interface{Addr: server.Addr}}},
	)
	s.Links = append(sim.Star("switch", "client", "peer"), sim.Star("router", "switch", "office", "server")...)
	for i, to := range []network.Endpoint{peer, office, server} {
		s.Commands = append(s.Commands, sim.Command{After: time.Duration(i) * 4 * time.Millisecond, Node: "client", Do: network.Datagram{To: to, Data: "hello"}})
	}
	s.Invariants = []sim.Invariant{deliversAll(delivery{"peer", "hello"}, delivery{"office", "hello"}, delivery{"server", "hello"})}
	return s
}

const loopTTL = 6

func loopWorld(keepTTL bool) *sim.Scenario {
	const hopsShown = 4 * loopTTL
	lost := network.Prefix{Addr: network.IP(10, 0, 0, 0), Bits: 8}
	s := networkOf(
		device{"client", &network.Host{Interface: homeInterface(2, "r1")}},
		device{"r1", &network.Router{MAC: 1, KeepTTL: keepTTL, Routes: network.Routes{{Prefix: lost, Link: "r2", Via: network.IP(198, 51, 100, 2)}}}},
		device{"r2", &network.Router{MAC: 2, KeepTTL: keepTTL, Routes: network.Routes{{Prefix: lost, Link: "r1", Via: network.IP(198, 51, 100, 1)}}}},
	)
	s.Links = sim.Star("r1", s.Nodes...)
	s.Commands = []sim.Command{{Node: "client", Do: network.Datagram{To: network.Endpoint{Addr: lost.Addr + 5, Port: servicePort}, Data: "hello", TTL: loopTTL}}}
	s.Done = func(w *sim.World) bool { return w.Tally().Messages > hopsShown }
	s.Invariants = []sim.Invariant{{Name: packetsLeave, Finally: func(w *sim.World) error {
		if len(slices.Collect(w.Messages())) > 0 {
			return fmt.Errorf("a packet is still in transit after %d hops", w.Tally().Messages-1)
		}
		return nil
	}}}
	return s
}

var natAddr = network.IP(203, 0, 113, 1)

// homeRouter joins homeNet and publicNet, with NAT unless public is 0.
func homeRouter(public network.Addr) *network.Router {
	return &network.Router{MAC: 1, Public: public, Private: homeNet, Routes: network.Routes{{Prefix: homeNet, Link: "switch"}, {Prefix: publicNet, Link: "server"}}}
}

var publicInterface = network.Interface{Addr: publicServer.Addr, Routes: network.Routes{{Prefix: publicNet, Link: "router"}}}

func natWorld(public network.Addr) *sim.Scenario {
	s := networkOf(
		device{"a", &network.Host{Interface: homeInterface(2, "switch")}},
		device{"b", &network.Host{Interface: homeInterface(3, "switch")}},
		device{"switch", &network.Switch{Ports: []machine.NodeID{"a", "b", "router"}}},
		device{"router", homeRouter(public)},
		device{"server", &network.Host{Interface: publicInterface}},
	)
	s.Links = append(sim.Star("switch", "a", "b", "router"), sim.Star("router", "server")...)
	for _, id := range []machine.NodeID{"a", "b"} {
		s.Commands = append(s.Commands, sim.Command{Node: id, Do: network.Datagram{To: publicServer, Data: "this is " + string(id)}})
	}
	s.React = answerDatagrams
	s.Invariants = []sim.Invariant{deliversAll(delivery{"a", "re: this is a"}, delivery{"b", "re: this is b"})}
	return s
}
