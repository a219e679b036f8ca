package lab

import (
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/lab/models/rpc"
	"weensydb/sim"
)

func stubs() *Protocol {
	return &Protocol{
		Name:  "rpc",
		Title: "Stubs: marshalling the arguments and the result of a remote call",
		Facts: []Fact{
			{"states", "The caller and the client stub are on a little-endian machine. The server stub and the callee are on a big-endian " +
				"one. A stub shows its latest values, their bytes in its machine's memory, and their bytes in the packet."},
			{"messages", "CALL and RETURN are local, and pass values. REQUEST and REPLY cross the network, and carry two bytes for each value."},
			{"cost", "2 packets per call. Each value is marshalled once and unmarshalled once."},
			{"failure model", "Any step may be delayed. Nothing is lost, and no node crashes."},
			{"limitations", "There is one procedure, so a request does not name it. All values are 16-bit numbers."},
			{"remedy", "A stub generator writes the marshalling code for every procedure and type of an interface definition."},
			{"source", "A. Birrell and B. Nelson, Implementing Remote Procedure Calls, 1984. RFC 4506 (XDR) defines a canonical form."},
		},
		Scenarios: []Scenario{
			{
				Name: "marshalling", Line: "stubs turn arguments into bytes in a canonical form, and back",
				Lesson: "The caller calls max(7, 258). Its machine stores 258 as the bytes 02 01, but the client stub sends the canonical " +
					"form, 01 02. The server stub unmarshals the arguments and calls the procedure. The result returns in the same way.",
				World: in(jitter, stubWorld(rpc.Canonical, rpc.Canonical), ""),
			},
			{
				Name: "byte-order", Line: "without a canonical form, the server misreads the arguments",
				Lesson: "These stubs copy the bytes as their machines store them. The server reads 07 00 as 1792 and 02 01 as 513, so the " +
					"caller is told that max(7, 258) is 7. The scenario marshalling cures this.",
				World: in(jitter, stubWorld(rpc.LittleEndian, rpc.BigEndian), sameAsLocal),
			},
		},
	}
}

const sameAsLocal = "a remote call returns what a local call would"

// stubWorld has one call from a little-endian machine to a big-endian one. The arguments are the
// byte orders that the stubs assume for packets.
func stubWorld(client, server rpc.ByteOrder) *sim.Scenario {
	s := networkOf(
		device{rpc.CallerNode, &rpc.Procedure{}},
		device{rpc.ClientStubNode, &rpc.Stub{Order: rpc.LittleEndian, Wire: client}},
		device{rpc.ServerStubNode, &rpc.Stub{Order: rpc.BigEndian, Wire: server}},
		device{rpc.CalleeNode, &rpc.Procedure{}},
	)
	s.Links = chain(s.Nodes)
	s.Describe = rpc.DescribeStubMessage
	call := rpc.Max{7, 258}
	s.Commands = []sim.Command{{Node: rpc.CallerNode, Do: call}}
	s.Invariants = []sim.Invariant{
		{Name: sameAsLocal, Always: func(w *sim.World) error {
			for _, n := range w.History() {
				if got, ok := n.What.(rpc.Maximum); ok && uint16(got) != slices.Max(call) {
					return fmt.Errorf("%v instead of %d", got, slices.Max(call))
				}
			}
			return nil
		}},
		{Name: callsReturn, Finally: func(w *sim.World) error {
			if noticesOf[rpc.Maximum](w) == 0 {
				return errors.New("the call has not returned")
			}
			return nil
		}},
	}
	return s
}
