package lab

import (
	"slices"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/network"
	"weensydb/machine"
	"weensydb/sim"
)

// networkProtocols are the layers, from the bottom to the top. All their scenarios begin with "network/".
var networkProtocols = []func() *Protocol{layering, linkLayer, internetLayer, switchingMethods, transportLayer}

// The invariants of the network scenarios.
const (
	datagramsArrive = "N1 every datagram is delivered"
	collisionsSeen  = "N2 a sender detects every collision"
	noNeedlessFlood = "N3 only frames for unknown addresses are flooded"
	packetsLeave    = "N4 every packet leaves the network"
	bytesIntact     = "N5 the bytes arrive intact, once and in order"
	streamCompletes = "N6 the stream is delivered and closed"
	sharesConverge  = "N7 two flows converge to a fair share"
	getReturnsValue = "N8 get returns what set stored"
	getCompletes    = "N9 the client gets its replies and closes"
	connects        = "both ends establish the connection"
)

// Addresses are from the private and documentation ranges (RFC 1918 and RFC 5737).
var (
	homeNet   = network.Prefix{Addr: network.IP(192, 168, 1, 0), Bits: 24}
	publicNet = network.Prefix{Addr: network.IP(203, 0, 113, 0), Bits: 24}

	homeServer   = network.Endpoint{Addr: homeAddr(10), Port: servicePort}
	publicServer = network.Endpoint{Addr: network.IP(203, 0, 113, 10), Port: servicePort}
)

const servicePort = 4000

func homeAddr(last byte) network.Addr { return homeNet.Addr + network.Addr(last) }

// homeInterface is attached to homeNet by a cable to link. Its default route leads to 192.168.1.1.
func homeInterface(last byte, link machine.NodeID) network.Interface {
	return network.Interface{Addr: homeAddr(last), Routes: network.Routes{{Prefix: homeNet, Link: link}, {Link: link, Via: homeAddr(1)}}}
}

// A device is a node and its core before the first step.
type device struct {
	id   machine.NodeID
	core machine.Machine
}

func networkOf(devices ...device) *sim.Scenario {
	s := &sim.Scenario{Calm: 40 * time.Millisecond, End: 100 * time.Millisecond}
	for _, d := range devices {
		s.Nodes = append(s.Nodes, d.id)
	}
	s.New = func(id machine.NodeID) machine.Machine { return devices[slices.Index(s.Nodes, id)].core.Clone() }
	return s
}

// chain connects each node to the next, in both directions.
func chain(nodes []machine.NodeID) (links []sim.Link) {
	for i := range len(nodes) - 1 {
		links = append(links, sim.Star(nodes[i], nodes[i+1])...)
	}
	return links
}

// A delivery is a datagram that a node must receive.
type delivery struct {
	node machine.NodeID
	data string
}

// deliversAll requires these deliveries by the end of the run.
func deliversAll(want ...delivery) sim.Invariant {
	return sim.Invariant{Name: datagramsArrive, Finally: func(w *sim.World) error {
		missing := slices.Clone(want)
		for _, n := range w.History() {
			if r, ok := n.What.(network.Received); ok {
				if i := slices.Index(missing, delivery{n.Node, r.Data}); i >= 0 {
					missing = slices.Delete(missing, i, i+1)
				}
			}
		}
		if len(missing) > 0 {
			first := missing[0]
			return finding.Undelivered{
				Missing: len(missing), Expected: len(want), First: first.data, Receiver: first.node,
			}
		}
		return nil
	}}
}

// noticesOf counts the notices of one type.
func noticesOf[T any](w *sim.World) (count int) {
	for _, n := range w.History() {
		if _, ok := n.What.(T); ok {
			count++
		}
	}
	return count
}

// answerDatagrams is the program of a server that replies to every datagram.
func answerDatagrams(_ *sim.World, n sim.Notice) []sim.Command {
	if r, ok := n.What.(network.Received); ok && n.Node == "server" {
		return []sim.Command{{Do: network.Datagram{To: r.From, FromPort: servicePort, Data: "re: " + r.Data}}}
	}
	return nil
}

// The failure models of the network scenarios.
var (
	faultless  = sim.Model{Ordered: true}
	jitter     = sim.Model{Delay: 2 * time.Millisecond, Ordered: true}
	reordering = sim.Model{Delay: 3 * time.Millisecond}
	bestEffort = sim.Model{Loss: 0.3, Repeat: 0.3, Delay: 2 * streamTimeout}
)
