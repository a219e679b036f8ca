package lab

import (
	"fmt"
	"time"

	"weensydb/internal/lab/models/network"
	"weensydb/machine"
	"weensydb/sim"
)

func switchingMethods() *Protocol {
	return &Protocol{
		Name:  "network",
		Title: "Circuit switching and packet switching under bursty traffic",
		Facts: []Fact{
			{"states", "The link transmits one packet per millisecond. It has either one queue for all senders, or two circuits " +
				"with half of the rate each. A sender has 3 bursts of 4 packets, with random pauses of 8 to 32 ms."},
			{"messages", "SETUP asks for a circuit, and CONNECT or BUSY answers it. RELEASE frees it. DATAGRAM carries data."},
			{"cost", "2 messages per packet. A circuit costs 3 more, and a refused call 2."},
			{"failure model", "Nothing is lost or reordered. The seed chooses the pauses."},
			{"limitations", "The queue is large enough for all bursts. A real one drops packets under overload, as in network/slow-start."},
			{"remedy", "Congestion control slows the senders down before the queue stays full; see network/slow-start."},
			{"source", "L. Kleinrock, Queueing Systems, Volume 2: Computer Applications, Wiley, 1976."},
		},
		Scenarios: []Scenario{
			{
				Name: "circuit-switching", Line: "idle circuits stay reserved while a caller is refused",
				Lesson: "Senders a and b reserve the two circuits. Each has a guaranteed rate, but cannot use the other's half " +
					"while that is idle. The call of c is refused, although the link is idle most of the time. " +
					"The scenario packet-switching carries all three.",
				World: in(faultless, burstWorld(2, "a", "b", "c"), datagramsArrive),

				Unexplorable: dependsOnTiming,
			},
			{
				Name: "packet-switching", Line: "bursts share the whole link",
				Lesson: "The same link carries the traffic of circuit-switching without reservations. A burst gets the full rate, " +
					"so all three senders are served, usually with a lower mean delay. The price is a delay that varies: packets " +
					"queue when bursts coincide. With seed 23 they coincide so often that the mean delay exceeds that of the circuits.",
				World: in(faultless, costs(burstWorld(0, "a", "b", "c"), 2*3*network.Bursts*network.BurstSize, 0), ""),

				Unexplorable: dependsOnTiming,
			},
		},
	}
}

// burstWorld has bursty senders before a link with so many circuits, or with packet switching if there are none.
func burstWorld(circuits int, senders ...machine.NodeID) *sim.Scenario {
	var devices []device
	var want []delivery
	for i, id := range senders {
		source := &network.Source{Interface: homeInterface(byte(2+i), "link"), To: homeServer}
		if circuits > 0 {
			source.Circuit = "link"
		}
		devices = append(devices, device{id, source})
		for n := range network.Bursts * network.BurstSize {
			want = append(want, delivery{"server", fmt.Sprintf("%v burst %d.%d", source.Addr, n/network.BurstSize+1, n%network.BurstSize+1)})
		}
	}
	s := networkOf(append(devices,
		device{"link", &network.Link{To: "server", Circuits: circuits, Limit: len(want)}},
		device{"server", &network.Host{Interface: network.Interface{Addr: homeServer.Addr}}},
	)...)
	s.Links = sim.Star("link", s.Nodes...)
	s.End = 200 * time.Millisecond
	s.Invariants = []sim.Invariant{deliversAll(want...)}
	return s
}
