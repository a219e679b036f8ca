package lab

import (
	"fmt"
	"slices"
	"time"

	"weensydb/internal/lab/raftsim"
	"weensydb/sim"
)

func raft() *Protocol {
	return &Protocol{
		Name:   "raft",
		Title:  "Raft: the replication of a WeensyDB cluster",
		Leases: true,
		Facts: []Fact{
			{"states", "LOADING: the node reads its data. FOLLOWER: it stores and applies the leader's entries. CANDIDATE: it " +
				"has heard no leader for an election timeout, and asks for votes. LEADER: it serves clients. A trace also " +
				"shows the term, the last entry that is in the log, committed and applied, and the term of each entry. " +
				"Clients alternately set and get one key at every node that believes that it leads."},
			{"messages", "PREVOTE asks whether a vote would be granted, and changes nothing. VOTE asks for it in a new term. " +
				"APPEND carries log entries. HEARTBEAT shows that the leader is alive, and confirms its leadership for reads. " +
				"Each has a _REPLY. In slow-leader, REPORT gives the speed of a node, and TIMEOUT_NOW makes its receiver campaign."},
			{"cost", "A write takes one round trip and one fsync on a majority. A read takes one round trip and no fsync. " +
				"Concurrent requests share both."},
			{"failure model", "Messages may be delayed, duplicated and lost. Nodes crash, lose unsynced writes, restart, pause " +
				"and are partitioned. Safety does not depend on timing. Progress requires a connected majority. The election " +
				"timeout is 50 ms here, and 1 s in slow-leader and in a real cluster. A node that has no leader waits up to twice " +
				"as long, at random. Crashes are silent here; a real follower stops waiting when the leader's connections close."},
			{"limitations", "Without a majority, nothing is served. A client whose leader fails may not learn whether its write " +
				"happened. Nodes must not lie, and neither must their disks."},
			{"remedy", "Five voters tolerate two failures. A write that must not happen twice can use a CAS token."},
			{"source", "D. Ongaro and J. Ousterhout, In Search of an Understandable Consensus Algorithm, USENIX ATC, 2014. The " +
				"nodes run the same replica and table as a cluster, on go.etcd.io/raft."},
		},
		Result: lastLeader,
		Scenarios: []Scenario{
			{
				Name: "election", Line: "three nodes elect a leader, and another when it crashes",
				Lesson: "Each node waits for a random time, so usually one asks first. Node 3 wins the pre-vote and then the vote, " +
					"and serves clients once an empty entry of its term is committed. When it crashes, its heartbeats stop, and " +
					"the others campaign for a later term in the order of their IDs. A node votes only for a log that is at least as recent as its own, " +
					"so the winner has every acknowledged write. Node 3 restarts as a follower and catches up.",
				Faults: "crash 3 at 100ms for 110ms",
				World:  in(sim.Model{Even: true, Crashes: 3, Loss: 0.1, Delay: 10 * time.Millisecond}, replicas(3), ""),

				Unexplorable: realReplicas,
			},
			{
				Name: "partition", Line: "the majority continues, and a partitioned follower disturbs nobody",
				Lesson: "Node 1 is partitioned for 120 ms. The other two are a majority, so writes and reads continue. Node 1 " +
					"becomes a candidate, but nobody answers its PREVOTE, so it does not raise its term. When the partition " +
					"heals, it therefore causes no election: it follows the same leader, and receives the entries that it missed.",
				Faults: "cut 1<->* at 100ms for 120ms",
				World:  in(sim.Model{Even: true, Cuts: 3, Clogs: 1}, replicas(3), ""),

				Unexplorable: realReplicas,
			},
			{
				Name: "deposed-leader", Line: "a partitioned leader answers nothing and discards its uncommitted writes",
				Lesson: "The leader, node 3, is partitioned. It still executes requests in memory, but no majority confirms them, " +
					"so it answers none: a read could be stale, and a write could be lost. It steps down when it has not heard a " +
					"majority for an election timeout, reports that the outcomes are unknown, and undoes its uncommitted " +
					"writes. The others elect a leader, whose entries replace the uncommitted one when the partition heals.",
				Faults: "cut 3<->* at 100ms for 120ms",
				World:  in(sim.Model{Even: true, Cuts: 2, Pauses: 2, Drift: 0.1}, replicas(3), ""),

				Unexplorable: realReplicas,
			},
			{
				Name: "conflicting-logs", Line: "a new leader overwrites the uncommitted entries of a deposed one",
				Lesson: "Node 3 leads when it and node 2 are partitioned from the other three. Both store set x=2 and set x=3 as entries 5 and 6 " +
					"of term 2, but two of five are no majority, so those stay uncommitted. The others elect a leader, which commits a " +
					"different entry 5 in term 3. When the partition heals, its APPEND follows entry 4, the last on which the logs agree, and " +
					"nodes 2 and 3 overwrite their later entries. No acknowledged write is lost: the clients of both sets were told that the " +
					"outcome is unknown.",
				Faults: "cut 2,3<->1,4,5 at 105ms for 105ms",
				World:  in(sim.Model{Even: true, Cuts: 3, Crashes: 1}, replicas(5), ""),

				Unexplorable: realReplicas,
			},
			{
				Name: "slow-leader", Line: "a slow leader sends heartbeats, commits nothing, and hands over",
				Lesson: "From 3 s to 9 s, the entries of the leader, node 3, are stuck in congested connections, so nothing commits. " +
					"Heartbeats use other connections, and prevent an election. After 3 s of being much slower than the others, " +
					"node 3 begins a transfer. Its writes do not finish within another second, so it sends TIMEOUT_NOW and " +
					"steps down. The successor campaigns at once.",
				World: in(sim.Model{Even: true, Crashes: 1}, congestedReplicas(), ""),

				Unexplorable: realReplicas,
			},
		},
	}
}

// lastLeader is the Result of Raft.
func lastLeader(w *sim.World) string {
	for _, n := range slices.Backward(w.History()) {
		if fmt.Sprint(n.What) == "serves clients" {
			return "The last leader is node " + string(n.Node) + "."
		}
	}
	return "No leader is elected."
}

// congestedReplicas has the election timeout of a real cluster, because a replica takes seconds to find that it is slow.
func congestedReplicas() *sim.Scenario {
	s := raftsim.Scenario(raftsim.Config{
		Voters: 3, Timeout: time.Second, Latency: 10 * time.Millisecond, Sync: time.Millisecond,
		Pace: time.Second, Calm: 9 * time.Second, Congestion: &raftsim.Congestion{Node: "3", From: 3 * time.Second},
	})
	s.LastHeal = 2 * s.End
	return s
}

// replicas is a cluster whose clients alternately set and get one key.
func replicas(voters int) *sim.Scenario {
	return raftsim.Scenario(raftsim.Config{
		Voters: voters, Timeout: 50 * time.Millisecond, Latency: time.Millisecond, Sync: time.Millisecond,
		Pace: 20 * time.Millisecond, Calm: 220 * time.Millisecond,
	})
}
