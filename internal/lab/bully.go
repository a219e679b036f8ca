package lab

import (
	"time"

	"weensydb/sim"
)

func bully() *Protocol {
	return &Protocol{
		Name:   "bully",
		Title:  "Bully: the highest live node becomes the leader",
		Leases: true,
		Facts: []Fact{
			{"states", "FOLLOWER: the node waits for heartbeats. ELECTING: it has challenged the higher nodes. WAITING: one of " +
				"them has answered. CANDIDATE: it has won and announced that. LEADER: it acts as the leader."},
			{"messages", "ELECTION challenges a higher node, which answers OK and takes over the election. COORDINATOR announces " +
				"the winner, and HEARTBEAT shows that it is alive. With majority epochs, ACCEPT and REJECT answer both."},
			{"cost", "When the highest of N nodes has failed: N-1 messages if the second highest starts the election, and " +
				"N²-N-1 if the lowest does. Heartbeats are extra."},
			{"failure model", "Nodes crash and restart. The network is synchronous: a round trip takes less than the timeout of " +
				"10 ms. With majority epochs, messages may also be late, lost or duplicated, and nodes may pause or be partitioned."},
			{"limitations", "A timeout cannot tell a failed node from an unreachable one, so a partition gives two leaders."},
			{"remedy", "A winner acts only after a majority has accepted its epoch, and only while its lease lasts; see majority-epochs."},
			{"source", "H. Garcia-Molina, Elections in a Distributed Computing System, IEEE Transactions on Computers C-31(1), 1982."},
		},
		Scenarios: []Scenario{
			{
				Name: "best-case", Line: "the second highest node notices the failure",
				Lesson: "Leader 5 has failed. Node 4 sends it ELECTION, receives no OK, and sends COORDINATOR to the three " +
					"lower nodes: N-1 = 4 messages.",
				World: in(timely, costs(succession(5, "4"), 4, 0), ""),
			},
			{
				Name: "worst-case", Line: "the lowest node notices the failure",
				Lesson: "Leader 5 has failed. Node 1 challenges all higher nodes, and each of them does the same: 10 ELECTION, " +
					"6 OK and 3 COORDINATOR messages, N²-N-1 = 19 in all.",
				World: in(timely, costs(succession(5, "1"), 19, 0), ""),
			},
			{
				Name: "election", Line: "the leader crashes, and the highest remaining node takes over",
				Lesson: "Leader 5 crashes, and node 1 is the first to start an election. Every higher node answers OK and holds its " +
					"own. Node 4 receives no OK, sends COORDINATOR, and acts as the leader one timeout later.",
				Faults: "crash 5 at 15ms",
				World:  in(sim.Model{Synchronous: true, Deaths: 1}, takeover(5, 20*time.Millisecond), ""),
			},
			{
				Name: "recovery", Line: "the leader crashes, restarts and takes over again",
				Lesson: "Leader 3 crashes. Its heartbeats stop, and node 2 wins the election. When node 3 restarts, no node " +
					"outranks it, so it sends COORDINATOR at once. It waits one timeout before it acts, and by then node 2 has stepped down.",
				Faults: "crash 3 at 25ms for 70ms",
				World:  in(sim.Model{Delay: timely.Delay, Synchronous: true, Crashes: 3, Deaths: 1, Even: true}, bullies(3), ""),
			},
			{
				Name: "partition", Line: "a partition gives two leaders",
				Lesson: "Leader 3 is cut off but keeps running. Node 2 receives no OK, concludes that node 3 has failed, and " +
					"becomes a second leader. The scenario majority-epochs cures this.",
				Faults: "cut 3<->* at 25ms for 200ms",
				World:  in(sim.Model{Cuts: 2, Even: true}, bullies(3), oneLeader),
			},
			{
				Name: "majority-epochs", Line: "a leader needs a majority, so a partition leaves only one",
				Lesson: "Leader 3 is cut off, as in partition. No majority accepts its heartbeats, so its lease lapses. Nodes 1 " +
					"and 2 accept a new epoch, and node 2 acts after that lease has certainly ended. When the partition heals, " +
					"node 3 takes over in a newer epoch. Each leader has a larger fencing token than the last.",
				Faults: "cut 3<->* at 25ms for 200ms",
				World:  in(anyFault, epochs(3), ""),
			},
			{
				Name: "lost-majority", Line: "without a majority, no node leads",
				Lesson: "Nodes 2 and 3 crash. Node 1 wins the election but remains a CANDIDATE, because the others could be " +
					"alive behind a partition. Majority epochs give up availability to keep one leader.",
				Faults: "crash 2 at 25ms\ncrash 3 at 25ms",
				World:  in(sim.Model{Deaths: 2}, epochs(3), elects),
			},
		},
	}
}

// timely is a synchronous network: a round trip takes at most 8 ms.
var timely = sim.Model{Delay: 3 * time.Millisecond, Synchronous: true}
