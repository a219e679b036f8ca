package lab

import (
	"fmt"
	"strings"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/network"
	"weensydb/internal/lab/models/network/database"
	"weensydb/machine"
	"weensydb/sim"
)

const (
	streamText    = "The quick brown fox jumps over the lazy dog"
	segmentSize   = 8 // bytes; tiny, so that a sentence needs several segments
	streamTimeout = 20 * time.Millisecond
)

// streamHost returns a host that listens on a port, unless that is 0.
func streamHost(i network.Interface, port uint16) *network.Host {
	return &network.Host{Interface: i, Listen: port, SegmentSize: segmentSize, Timeout: streamTimeout}
}

// receivedBy returns the bytes that a node has delivered to its program.
func receivedBy(w *sim.World, node machine.NodeID) string {
	var all strings.Builder
	for _, n := range w.History() {
		if r, ok := n.What.(network.Received); ok && n.Node == node {
			all.WriteString(r.Data)
		}
	}
	return all.String()
}

// isPrefixOf returns a check that the server has received the start of text, and nothing else.
func isPrefixOf(text string) func(*sim.World) error {
	return func(w *sim.World) error {
		rest := text
		for _, n := range w.History() {
			if r, ok := n.What.(network.Received); ok && n.Node == "server" {
				if !strings.HasPrefix(rest, r.Data) {
					return finding.Errorf("%s got %q where %q was sent",
						finding.Node("the", n.Node), r.Data, rest[:min(len(rest), len(r.Data))])
				}
				rest = rest[len(r.Data):]
			}
		}
		return nil
	}
}

// isAllOf returns a check that the server has received all of text.
func isAllOf(text string) func(*sim.World) error {
	return func(w *sim.World) error {
		if got := receivedBy(w, "server"); got != text {
			return finding.Errorf("%s got %d of %d bytes", finding.Node("the", "server"), len(got), len(text))
		}
		return nil
	}
}

func bothClosed(w *sim.World) error {
	if n := noticesOf[network.Closed](w); n < 2 {
		return fmt.Errorf("%d of 2 ends have closed the connection", n)
	}
	return nil
}

// closeInTurn is the program of a server that closes a stream when its client has.
func closeInTurn(_ *sim.World, n sim.Notice) []sim.Command {
	if end, ok := n.What.(network.EndOfStream); ok && n.Node == "server" {
		return []sim.Command{{Do: network.Close{To: end.From}}}
	}
	return nil
}

// datagramWorld sends streamText in datagrams as large as segments.
func datagramWorld() *sim.Scenario {
	s := networkOf(
		device{"client", &network.Host{Interface: homeInterface(2, "server")}},
		device{"server", &network.Host{Interface: homeInterface(10, "client")}},
	)
	for at := 0; at < len(streamText); at += segmentSize {
		s.Commands = append(s.Commands, sim.Command{Node: "client", Do: network.Datagram{To: homeServer, Data: streamText[at:min(at+segmentSize, len(streamText))]}})
	}
	s.Invariants = []sim.Invariant{
		{Name: bytesIntact, Always: isPrefixOf(streamText)},
		{Name: datagramsArrive, Finally: isAllOf(streamText)},
	}
	return s
}

// transferOf lets the client connect, write text and close.
func transferOf(text string, devices ...device) *sim.Scenario {
	s := networkOf(devices...)
	for _, do := range []any{network.Connect{To: homeServer}, network.Write{To: homeServer, Data: text}, network.Close{To: homeServer}} {
		s.Commands = append(s.Commands, sim.Command{Node: "client", Do: do})
	}
	s.React, s.Calm, s.End = closeInTurn, 150*time.Millisecond, time.Second
	s.Invariants = []sim.Invariant{
		{Name: bytesIntact, Always: isPrefixOf(text)},
		{Name: streamCompletes, Finally: isAllOf(text)},
		{Name: streamCompletes, Finally: bothClosed},
	}
	return s
}

// streamWorld connects two hosts directly.
func streamWorld(text string) *sim.Scenario {
	return transferOf(text,
		device{"client", streamHost(homeInterface(2, "server"), 0)},
		device{"server", streamHost(homeInterface(10, "client"), servicePort)},
	)
}

// handshakeWorld only opens a connection.
func handshakeWorld() *sim.Scenario {
	s := streamWorld("")
	s.Commands = s.Commands[:1]
	s.Invariants = []sim.Invariant{{Name: connects, Finally: func(w *sim.World) error {
		for _, id := range w.Nodes() {
			if host, up := w.Core(id).(*network.Host); !up || !host.Established() {
				return finding.Errorf("%s has no connection", finding.Node("the", id))
			}
		}
		return nil
	}}}
	return s
}

// noisyWorld connects two hosts by a cable that flips bits. Without checksums it spares the headers,
// so that the damage shows in the data and does not stall the stream.
func noisyWorld(checksums bool) *sim.Scenario {
	client, server := streamHost(homeInterface(2, "cable"), 0), streamHost(homeInterface(10, "cable"), servicePort)
	client.SkipChecksums, server.SkipChecksums = !checksums, !checksums
	s := transferOf(streamText,
		device{"client", client},
		device{"cable", &network.Noise{Ends: [2]machine.NodeID{"client", "server"}, Headers: checksums, Flips: 4}},
		device{"server", server},
	)
	s.Links = sim.Star("cable", s.Nodes...)
	return s
}

// The conversation of network/set-and-get.
const (
	databaseKey   = "greeting"
	databaseValue = "hello through every layer"
)

// databaseWorld puts a switch and a NAT router between a client and a WeensyDB Table.
func databaseWorld() *sim.Scenario {
	address := network.Endpoint{Addr: publicServer.Addr, Port: 11211}
	clientHost, serverHost := streamHost(homeInterface(2, "switch"), 0), streamHost(publicInterface, address.Port)
	clientHost.SegmentSize, serverHost.SegmentSize = 3*segmentSize, 3*segmentSize
	s := networkOf(
		device{"client", clientHost},
		device{"switch", &network.Switch{Ports: []machine.NodeID{"client", "router"}}},
		device{"router", homeRouter(natAddr)},
		device{"server", serverHost},
	)
	s.Links = append(sim.Star("switch", "client", "router"), sim.Star("router", "server")...)
	s.Calm, s.End = 200*time.Millisecond, time.Second
	s.Instance = func(*sim.World, uint64) (*sim.Scenario, func()) {
		run, server, client := *s, database.NewServer(), &database.Client{Key: databaseKey, Value: databaseValue}
		run.Commands = []sim.Command{
			{Node: "client", Do: network.Connect{To: address}},
			{Node: "client", Do: network.Write{To: address, Data: client.Start()}},
		}
		run.React = func(w *sim.World, n sim.Notice) []sim.Command {
			r, ok := n.What.(network.Received)
			if !ok {
				return closeInTurn(w, n)
			}
			program := client.Receive
			if n.Node == "server" {
				program = server.Receive
			}
			if data := program(r.Data); data != "" {
				return []sim.Command{{Do: network.Write{To: r.From, Data: data}}}
			} else if client.Done {
				return []sim.Command{{Do: network.Close{To: r.From}}}
			}
			return nil
		}
		run.Invariants = []sim.Invariant{
			{Name: getReturnsValue, Always: func(*sim.World) error { return client.Err }},
			{Name: getCompletes, Finally: func(w *sim.World) error {
				if !client.Done {
					return finding.Errorf("%s has received only %q", finding.Node("the", "client"), receivedBy(w, "client"))
				}
				return bothClosed(w)
			}},
		}
		return &run, server.Close
	}
	return s
}
