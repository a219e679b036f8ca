package lab

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/network"
	"weensydb/machine"
	"weensydb/sim"
)

func linkLayer() *Protocol {
	return &Protocol{
		Name:  "network",
		Title: "Ethernet: a shared bus with CSMA/CD, and a learning switch",
		Facts: []Fact{
			{"states", "A station is IDLE, DEFERRING (it hears a carrier), SENDING or BACKING OFF. After collision n it waits for a " +
				"random number of slots below 2^min(n, 10), and it gives up after 16. A switch maps Ethernet addresses to ports."},
			{"messages", "On the bus, every station hears every signal 400 µs later. PREAMBLE starts a signal, DATAGRAM is the last " +
				"bit of a complete frame, and JAM aborts one. A slot lasts 1 ms and a frame 4 ms."},
			{"cost", "An attempt on a bus of N stations is 2(N-1) messages. A switch with N ports forwards a frame once, or N-1 times if it floods."},
			{"failure model", "Cables lose nothing. On the bus, the seed chooses the back-off times; at the switch, frames may be delayed."},
			{"limitations", "There is no ARP: the last byte of an IP address is also that of the Ethernet address. A switch never " +
				"forgets an address and has no spanning tree."},
			{"remedy", "ARP finds the Ethernet address of an IP address. Real switches expire their entries, and disable loops with a spanning tree."},
			{"source", "R. Metcalfe and D. Boggs, Ethernet: Distributed Packet Switching for Local Computer Networks, Communications of the ACM 19(7), 1976. " +
				"The code of all network scenarios is in internal/lab/models/network."},
		},
		Scenarios: []Scenario{
			{
				Name: "fixed-backoff", Line: "two stations wait equally long and collide again",
				Lesson: "Stations a and b find the bus idle and send at the same time. Each detects the collision, jams, and waits " +
					"for one slot. Equal waits keep them in step, so they collide 16 times and give up. The scenario random-backoff cures this.",
				World: in(faultless, busWorld(network.Station{FrameTime: busFrameTime, Fixed: true}, busFrames, "a", "b"), datagramsArrive),

				Unexplorable: dependsOnTiming,
			},
			{
				Name: "random-backoff", Line: "randomized exponential back-off resolves collisions",
				Lesson: "The stations collide as in fixed-backoff, but each draws its wait from a range that doubles with every " +
					"collision. As soon as the draws differ, one starts first, and the other hears its carrier and defers.",
				World: in(faultless, busWorld(network.Station{FrameTime: busFrameTime}, busFrames, "a", "b"), ""),

				Unexplorable: dependsOnTiming,
			},
			{
				Name: "short-frame", Line: "a frame ends before its sender can hear the collision",
				Lesson: "These frames last 300 µs, less than a signal takes to cross the bus. Both senders finish before they hear " +
					"each other, so neither sends again, but the signals overlap at the server. This is why Ethernet has a " +
					"minimum frame size. In random-backoff, a frame outlasts a round trip.",
				World: in(faultless, busWorld(network.Station{FrameTime: 300 * time.Microsecond}, 1, "a", "b"), collisionsSeen),

				Unexplorable: dependsOnTiming,
			},
			{
				Name: "hub", Line: "a hub repeats every frame on all ports",
				Lesson: "Host a sends to the server, which replies. The hub copies the reply to b as well, although it has already " +
					"seen where a is. Every host shares the capacity and sees all traffic. The scenario learning-switch cures this.",
				World: in(reordering, switchWorld(true), noNeedlessFlood),
			},
			{
				Name: "learning-switch", Line: "a switch floods, learns and then forwards",
				Lesson: "The switch does not know where the server is, so it floods the first frame. It learns the port of each " +
					"sender from the source address. The reply and all later frames go to one port only.",
				World: in(reordering, costs(switchWorld(false), 9, 0), ""),
			},
		},
	}
}

const (
	busFrameTime = 4 * network.Slot
	busFrames    = 3
)

// busWorld has stations like model, which all want to send some frames to the server at once.
func busWorld(model network.Station, frames int, senders ...machine.NodeID) *sim.Scenario {
	var devices []device
	var commands []sim.Command
	var want []delivery
	nodes := append(slices.Clone(senders), "server")
	for i, id := range nodes {
		station := model
		station.Addr, station.Others = homeAddr(byte(2+i)), slices.Delete(slices.Clone(nodes), i, i+1)
		devices = append(devices, device{id, &station})
		if id == "server" {
			station.Addr, station.Monitor = homeServer.Addr, true
			break
		}
		for frame := range frames {
			data := fmt.Sprintf("frame %d of %s", frame+1, id)
			commands = append(commands, sim.Command{Node: id, Do: network.Datagram{To: homeServer, Data: data}})
			want = append(want, delivery{"server", data})
		}
	}
	s := networkOf(devices...)
	s.Commands, s.Latency, s.End = commands, network.Propagation, 10*time.Second // allows the longest back-offs
	// Once all senders have given up, their next frames would fail too, unless a fault breaks the tie.
	s.Done = func(w *sim.World) bool {
		return noticesOf[network.GaveUp](w) >= len(senders) && !disturbed(s, w)
	}
	s.Invariants = []sim.Invariant{
		{Name: collisionsSeen, Always: func(w *sim.World) error {
			if noticesOf[network.Garbled](w) > 0 {
				return errors.New("a frame was destroyed, and its sender will not send it again")
			}
			return nil
		}},
		deliversAll(want...),
	}
	return s
}

// switchWorld has two exchanges between a and the server, with b as a bystander.
func switchWorld(hub bool) *sim.Scenario {
	middle := machine.NodeID("switch")
	if hub {
		middle = "hub"
	}
	s := networkOf(
		device{"a", &network.Host{Interface: homeInterface(2, middle)}},
		device{"b", &network.Host{Interface: homeInterface(3, middle)}},
		device{middle, &network.Switch{Ports: []machine.NodeID{"a", "b", "server"}, Hub: hub}},
		device{"server", &network.Host{Interface: homeInterface(10, middle)}},
	)
	s.Links = sim.Star(middle, s.Nodes...)
	s.Commands = []sim.Command{{Node: "a", Do: network.Datagram{To: homeServer, Data: "first"}}}
	s.React = func(w *sim.World, n sim.Notice) []sim.Command {
		if r, ok := n.What.(network.Received); ok && r.Data == "re: first" {
			return []sim.Command{{Do: network.Datagram{To: homeServer, Data: "second"}}}
		}
		return answerDatagrams(w, n)
	}
	s.Invariants = []sim.Invariant{
		{Name: noNeedlessFlood, Always: func(w *sim.World) error {
			// Host a sends first, so its port is always known. A restart makes the switch forget it.
			if noticesOf[sim.Crashed](w) == 0 && slices.ContainsFunc(w.History(), func(n sim.Notice) bool { return n.What == network.Ignored{To: homeAddr(2).MAC()} }) {
				return finding.Errorf("%s has received a frame for %s, whose port was known",
					finding.ID("b"), finding.ID("a"))
			}
			return nil
		}},
		deliversAll(delivery{"a", "re: first"}, delivery{"a", "re: second"}),
	}
	return s
}
