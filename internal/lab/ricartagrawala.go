package lab

import (
	"time"

	"weensydb/sim"
)

func ricartAgrawala() *Protocol {
	return &Protocol{
		Name:  "ricart-agrawala",
		Title: "Ricart and Agrawala: mutual exclusion without a coordinator",
		Facts: []Fact{
			{"states", "RELEASED: the node does not want the lock. WANTED: it has sent its requests. HELD: all " +
				"peers have replied, and it is in the critical section."},
			{"messages", "REQUEST asks for permission and carries a Lamport timestamp. REPLY grants permission. A " +
				"node that is HELD, or WANTED with an earlier request, defers its reply until it releases " +
				"the lock."},
			{"cost", "Exactly 2(N-1) messages per entry for N nodes. No disk writes."},
			{"failure model", "Messages may be delayed and reordered. No message is lost and no node crashes."},
			{"limitations", "One failed peer or one lost message blocks every node. A node that loses its clock in a " +
				"restart can violate mutual exclusion."},
			{"remedy", "Agree on the set of live members; see membership-views."},
			{"source", "G. Ricart and A. K. Agrawala, An Optimal Algorithm for Mutual Exclusion in Computer Networks, Communications of the ACM 24(1), 1981."},
		},
		Scenarios: []Scenario{
			{
				Name: "one-entry", Line: "one node acquires an uncontended lock",
				Lesson: "Node 1 sends a REQUEST to both peers and enters the critical section when both have " +
					"replied: 2(N-1) = 4 messages. The invariant \"the exact cost\" checks this count.",
				World: in(late, costs(programs(1, Classic(3, 1)), 4, 0), ""),
			},
			{
				Name: "contention", Line: "three nodes request the lock at the same time",
				Lesson: "All three requests have timestamp 1, so the smaller node ID breaks the tie. A node with an " +
					"earlier request defers its REPLY until it releases the lock. The nodes therefore enter in " +
					"request order, at 4 messages per entry and 12 in total.",
				World: in(late, costs(Classic(3, 1), 12, 0), ""),
			},
			{
				Name: "paused-holder", Line: "the holder pauses and the other nodes wait",
				Lesson: "Node 1 pauses for 100 ms in its critical section. The algorithm has no timeout, so no other " +
					"node enters, which is safe but slow. Leases limit the wait; see fences.",
				Faults: "pause 1 at 4ms for 100ms",
				World:  in(sim.Model{Delay: late.Delay, Pauses: 3, Clogs: 2}, Classic(3, 2), ""),
			},
			{
				Name: "dead-peer", Line: "one node fails and the others wait forever for its reply",
				Lesson: "Node 3 crashes permanently. It never requested the lock, but nodes 1 and 2 still need its " +
					"REPLY. They cannot tell a failed node from a slow one, so they wait forever. Safety holds " +
					"and liveness is violated.",
				Faults: "crash 3 at 0s",
				World:  in(sim.Model{Deaths: 1}, Classic(3, 1), progress),
			},
			{
				Name: "lost-message", Line: "one lost reply blocks every node",
				Lesson: "The REPLY from node 3 to node 1 is lost, and node 1 does not retry. Its request is the " +
					"earliest, so the other nodes wait behind it. membership-views solves this by retransmitting.",
				Faults: "lose 3->1 REPLY 1",
				World:  in(sim.Model{Loss: 0.2}, Classic(3, 1), progress),
			},
			{
				Name: "amnesia", Line: "a restart resets a clock and two nodes hold the lock",
				Lesson: "Node 1 releases the lock, sends its replies and crashes. It restarts with its clock at 0 " +
					"and sends a new request with timestamp 1. That appears older than node 2's request, so node " +
					"2 grants it. The delayed REPLY from before the crash then arrives, and node 2 enters too. " +
					"State that peers rely on must be durable: membership-views logs the clock.",
				Faults: "delay 1->2 REPLY 1 by 3ms\ncrash 1 after send REPLY 2 for 100µs",
				World:  in(sim.Model{Crashes: 2}, only(oneAtATime, Classic(3, 2)), oneAtATime),
			},
		},
	}
}

// late is the failure model of the algorithm.
var late = sim.Model{Delay: 20 * time.Millisecond}
