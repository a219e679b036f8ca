package lab

import (
	"time"

	"weensydb/sim"
)

func views() *Protocol {
	return &Protocol{
		Name:   "membership-views",
		Title:  "Membership views: mutual exclusion that tolerates failures",
		Leases: true,
		Facts: []Fact{
			{"states", "Those of Ricart and Agrawala, plus a membership state: OPEN, SETTLING (waiting for a lease " +
				"to expire or a view to arrive), EXCLUDED, BLOCKED (no majority is reachable)."},
			{"messages", "REQUEST and REPLY, retransmitted until answered, and the heartbeat BEAT. Each carries the " +
				"sender's view: a number and a list of members."},
			{"cost", "2(N-1) messages per entry and 8N(N-1) heartbeats per lease. A view is logged before it is " +
				"announced."},
			{"failure model", "Messages may be delayed, duplicated and lost. Nodes crash, restart, pause and are " +
				"partitioned. Clocks drift by up to 3%. Progress requires a connected majority."},
			{"limitations", "Without a majority, every node blocks. A holder that pauses beyond its lease does not " +
				"notice until it resumes; see fences."},
			{"remedy", "None for a lost majority: if both sides of a partition continued, both could hold the lock."},
			{"source", "The algorithm of 1981, with views as in K. Birman and T. Joseph, Exploiting Virtual Synchrony in Distributed Systems, 1987, and leases as in C. Gray and D. Cheriton, Leases, 1989."},
		},
		Scenarios: []Scenario{
			{
				Name: "dead-peer", Line: "the majority excludes a failed node and continues",
				Lesson: "As in ricart-agrawala/dead-peer, node 3 fails. After one lease period without a message " +
					"from it, the others agree on a view that excludes it and no longer need its REPLY.",
				Faults: "crash 3 at 2ms",
				World:  in(sim.Model{Deaths: 1}, short(Views(3, 1)), ""),
			},
			{
				Name: "partition", Line: "a partitioned minority blocks while the majority continues",
				Lesson: "Node 3 is partitioned for 120 ms. It reports BLOCKED, because it cannot tell whether the " +
					"others have failed or are continuing without it. When the partition heals, node 3 rejoins " +
					"in a new view.",
				Faults: "cut 3<->* at 2ms for 120ms",
				World:  in(sim.Model{Cuts: 2}, short(Views(3, 1)), ""),
			},
			{
				Name: "storm", Line: "message loss, delays, crashes and partitions combined",
				Lesson: "This stress test combines every fault in the failure model. While faults occur, progress " +
					"may stop, but mutual exclusion holds. Once they end, every node acquires the lock.",
				Faults: "lose 1->2 REQUEST 1\ncrash 2 at 5ms for 30ms\ncut 1->3 at 20ms for 40ms\nrepeat 3->1 REPLY 1 by 50ms",
				World:  in(sim.Model{Loss: 0.3, Repeat: 0.3, Delay: 20 * time.Millisecond, Drift: 0.03, Crashes: 2, Pauses: 1, Cuts: 1}, short(Views(3, 1)), ""),
			},
			{
				Name: "lost-majority", Line: "two of three nodes fail and the third blocks",
				Lesson: "Node 1 receives no messages. The other two could be alive behind a partition, with one " +
					"holding the lock, so it must wait. No protocol can do better without a perfect failure " +
					"detector.",
				Faults: "crash 2 at 0s\ncrash 3 at 0s",
				World:  in(sim.Model{Deaths: 2}, short(Views(3, 1)), progress),
			},
		},
	}
}

// short ends a world whose nodes never do by themselves.
func short(s *sim.Scenario) *sim.Scenario {
	s.Calm, s.End = 100*time.Millisecond, 250*time.Millisecond
	return s
}
