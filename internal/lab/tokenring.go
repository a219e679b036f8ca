package lab

import (
	"slices"
	"time"

	"weensydb/internal/lab/models/textbook"
	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
	"weensydb/sim"
)

func tokenRing() *Protocol {
	return &Protocol{
		Name:   "token-ring",
		Title:  "Token ring: mutual exclusion by a circulating token",
		Leases: true,
		Facts: []Fact{
			{"states", "A node is RELEASED, WANTED or HELD. It may enter only while it has the token."},
			{"messages", "TOKEN passes the token to the next node. In the fault-tolerant version it carries an epoch and a count " +
				"of entries, which together form the fencing token. The other messages belong to the election; see bully."},
			{"cost", "One message per pass. A node waits for 0 to N-1 passes. The token circulates even if no node wants the lock."},
			{"failure model", "The textbook version tolerates only delays. The fault-tolerant version also tolerates lost and " +
				"duplicated messages, crashes, pauses, partitions and a clock drift of 10%. Its lease is 100 ms here."},
			{"limitations", "A lost token cannot be told from a slow one. Progress requires a majority with all its links: the ring " +
				"skips a node that the leader cannot reach, but not a broken link between two others."},
			{"remedy", "The elected leader replaces the token in a new epoch, once no node can be using the old one; see regeneration."},
			{"source", "G. Le Lann, Distributed Systems: Towards a Formal Approach, IFIP Congress, 1977."},
		},
		Scenarios: []Scenario{
			{
				Name: "circulation", Line: "the token visits each node in turn",
				Lesson: "Node 1 starts with the token. Each node enters when the token arrives, and passes it on when it " +
					"leaves: 3 entries, 3 messages. No node can enter twice before every other has had a turn.",
				World: in(late, costs(plainRing(3, 1, 0), 3, 0), ""),
			},
			{
				Name: "lost-token", Line: "one lost message stops the ring",
				Lesson: "The token is lost between nodes 2 and 3. No node notices, because silence could also mean a long " +
					"critical section. The scenario regeneration cures this.",
				Faults: "lose 2->3 TOKEN 1",
				World:  in(sim.Model{Loss: 0.3}, plainRing(3, 1, 0), progress),
			},
			{
				Name: "broken-ring", Line: "the token is passed to a failed node",
				Lesson: "Node 2 has crashed, and node 1 passes the token to it. Node 3 waits forever. The scenario repair cures this.",
				Faults: "crash 2 at 2ms",
				World:  in(sim.Model{Deaths: 1}, plainRing(3, 1, 0), progress),
			},
			{
				Name: "two-tokens", Line: "a timeout replaces a token that was only late",
				Lesson: "Node 1 creates a new token when the old one has not returned for 15 ms. The old one was only " +
					"delayed. It arrives, and two nodes enter. The scenario old-token cures this.",
				Faults: "delay 2->3 TOKEN 1 by 11ms",
				World:  in(late, plainRing(3, 2, 15*time.Millisecond), oneAtATime),
			},
			{
				Name: "regeneration", Line: "the leader replaces a lost token in a new epoch",
				Lesson: "Leader 3 creates the token of epoch 1, which is lost on its way to node 2. For 60 ms the leader " +
					"neither sees the token nor hears that a node is using it, so it starts epoch 2. Every node accepts that " +
					"epoch and reports that it is not in its critical section. Only then does the leader create a new token.",
				Faults: "lose 1->2 TOKEN 1",
				World:  in(sim.Model{Loss: 0.2, Repeat: 0.2}, repairedRing(), ""),
			},
			{
				Name: "old-token", Line: "a late token returns and is discarded",
				Lesson: "The token of epoch 1 is delayed for so long that the leader replaces it. When it finally arrives, " +
					"node 2 has accepted epoch 2 and discards it.",
				Faults: "delay 1->2 TOKEN 1 by 75ms",
				World:  in(sim.Model{Delay: epochLease, Pauses: 2, Clogs: 2, Even: true}, repairedRing(), ""),
			},
			{
				Name: "repair", Line: "the token holder fails and the ring skips it",
				Lesson: "Node 1 crashes in its critical section, and the token is lost with it. The leader starts a new epoch, " +
					"and waits until the lease of node 1 has lapsed. The new token lists node 1 as silent, so it " +
					"passes directly from node 3 to node 2.",
				Faults: "crash 1 after notify 1",
				World:  in(anyFault, repairedRing(), ""),
			},
		},
	}
}

// plainRing returns a textbook ring. If timeout is positive, node 1 replaces a missing token.
func plainRing(n, entries int, timeout time.Duration) *sim.Scenario {
	return without(newerFence, mutexWorld(n, entries, func(id machine.NodeID) machine.Machine {
		i := slices.Index(peers(n), id)
		node := &textbook.Ring{Next: peers(n)[(i+1)%n]}
		if i == 0 {
			node.First, node.Timeout = true, timeout
		}
		return node
	}))
}

// repairedRing returns three fault-tolerant nodes that enter twice each.
func repairedRing() *sim.Scenario {
	s := mutexWorld(3, 2, func(id machine.NodeID) machine.Machine {
		return mutex.NewRing(id, peers(3), epochLease, 4*time.Millisecond)
	})
	s.Calm, s.End = epochLease, 10*epochLease
	return s
}
