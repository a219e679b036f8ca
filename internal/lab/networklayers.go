package lab

import (
	"slices"
	"time"

	"weensydb/internal/lab/models/network"
	"weensydb/machine"
	"weensydb/sim"
)

func layering() *Protocol {
	return &Protocol{
		Name:  "network",
		Title: "Layers: addresses on a shared cable, ports and headers",
		Facts: []Fact{
			{"states", "An adapter has a MAC address and counts the frames that it ignores. A host has a program for each port in use. " +
				"In the scenario layers, a node shows the layer that has the data, and the headers around it."},
			{"messages", "FRAME crosses one cable. DATAGRAM is addressed to a port, and DATA is what the program at that port receives."},
			{"cost", "A frame on a cable of N adapters is heard N-1 times. Each layer adds one header."},
			{"failure model", "Messages may be delayed. None is lost, and no node crashes."},
			{"limitations", "Each scenario shows only the header fields that it is about, so none can be written as pcap."},
			{"remedy", "The other network scenarios have complete headers. The scenario set-and-get uses all layers over a lossy link."},
			{"source", "RFC 1122, Requirements for Internet Hosts: Communication Layers, 1989."},
		},
		Scenarios: []Scenario{
			{
				Name: "broadcast", Line: "all hosts on a cable hear a frame, and only the addressee keeps it",
				Lesson: "Host a sends a frame to the MAC address of c. The cable carries it to b, c and d. Each compares the address in the " +
					"header with its own: c keeps the frame, and the others ignore it. The reply reaches a in the same way.",
				World: in(jitter, cableWorld(), ""),
			},
			{
				Name: "ports", Line: "a port selects one of the programs on a host",
				Lesson: "The client sends three datagrams to one IP address. The host gives the one for port 80 to the web server, and the one " +
					"for port 11211 to the database. No program has port 25, so the host drops the third.",
				World: in(jitter, portWorld(), ""),
			},
			{
				Name: "layers", Line: "a request goes down the layers, through a router, and up again",
				Lesson: "On the client, the transport layer adds ports, the network layer adds IP addresses, and the link layer adds MAC " +
					"addresses. The router replaces the link layer's header for the next hop, and keeps the others. The server removes " +
					"the headers in the opposite order, and its program gets the data.",
				World: in(jitter, layerWorld(), ""),
			},
		},
	}
}

// cableWorld has four adapters on one cable, and a frame in each direction between two of them.
func cableWorld() *sim.Scenario {
	hosts := []machine.NodeID{"a", "b", "c", "d"}
	var devices []device
	for i, id := range hosts {
		others := slices.Delete(slices.Clone(hosts), i, i+1)
		devices = append(devices, device{id, &network.Adapter{MAC: "0" + string(id), Others: others}})
	}
	s := networkOf(devices...)
	for i, id := range hosts {
		s.Links = append(s.Links, sim.Star(id, hosts[:i]...)...)
	}
	s.Commands = []sim.Command{
		{Node: "a", Do: network.Frame{To: "0c", Data: "hello"}},
		{After: 5 * time.Millisecond, Node: "c", Do: network.Frame{To: "0a", Data: "hi"}},
	}
	s.Invariants = []sim.Invariant{deliversAll(delivery{"c", "hello"}, delivery{"a", "hi"})}
	return s
}

// portWorld has a client, and a host with two programs.
func portWorld() *sim.Scenario {
	sockets := []network.Socket{{Port: 80, Program: "web"}, {Port: 11211, Program: "database"}}
	s := networkOf(
		device{"client", &network.Program{Kernel: "host", Port: 49152}},
		device{"host", &network.Kernel{Addr: homeServer.Addr, Sockets: sockets}},
		device{"web", &network.Program{Port: 80}},
		device{"database", &network.Program{Port: 11211}},
	)
	s.Links = []sim.Link{{"client", "host"}, {"host", "web"}, {"host", "database"}}
	s.Commands = []sim.Command{
		{Node: "client", Do: network.ToPort{Port: 80, Data: "GET /"}},
		{After: 5 * time.Millisecond, Node: "client", Do: network.ToPort{Port: 11211, Data: "get greeting"}},
		{After: 10 * time.Millisecond, Node: "client", Do: network.ToPort{Port: 25, Data: "HELO"}},
	}
	s.Invariants = []sim.Invariant{deliversAll(delivery{"web", "GET /"}, delivery{"database", "get greeting"})}
	return s
}

// layerWorld has one request from a client through a router to a server.
func layerWorld() *sim.Scenario {
	const request = "get greeting"
	headers := network.Envelope{MAC: "02 to 01", IP: "10.0.1.2 to 10.0.2.9", Ports: "49152 to 11211"}
	s := networkOf(
		device{"client", &network.Stack{Headers: headers, Next: "router"}},
		device{"router", &network.Stack{Headers: network.Envelope{MAC: "03 to 09"}, Next: "server"}},
		device{"server", &network.Stack{}},
	)
	s.Links = chain(s.Nodes)
	s.Commands = []sim.Command{{Node: "client", Do: network.Request(request)}}
	s.Invariants = []sim.Invariant{deliversAll(delivery{"server", request})}
	return s
}
