package lab

import (
	"time"

	"weensydb/internal/lab/shardsim"
	"weensydb/sim"
)

func shards() *Protocol {
	return &Protocol{
		Name:  "shards",
		Title: "Shards: two-phase commit over Raft groups",
		Facts: []Fact{
			{"states", "Each numbered node is a whole Raft group, and 0 is also the coordinator. SERVING: it executes requests for its slots. " +
				"PREPARED: it has promised its part of a transaction, and holds those keys. HOLDING: it blocks the slots that are about to move."},
			{"messages", "A client sends a REQUEST and gets an ANSWER. PREPARE asks for a vote, and COMMIT or ABORT ends the promise. IMPORT " +
				"carries moved items, and INSTALL the catalog of owners. INSPECT looks for promises that have lost their coordinator, and TIDY " +
				"removes unowned items. Each has a REPLY. Shard 0 sends itself no messages."},
			{"cost", "A transaction within one shard takes one Raft round. Across shards, it is acknowledged after two, and holds its keys for three."},
			{"failure model", "Messages may be delayed, duplicated and lost. A crash of a node here is a group without a leader: it keeps what " +
				"it has committed. Safety does not depend on timing."},
			{"limitations", "While shard 0 is unavailable, nothing that spans shards can begin or end, and promised keys stay blocked."},
			{"remedy", "The coordinator is replicated, so the blocking of two-phase commit ends with an election. Keys with the same {tag} share a shard."},
			{"source", "J. Gray and L. Lamport, Consensus on Transaction Commit, ACM TODS, 2006; J. Corbett et al., Spanner, OSDI, 2012. The nodes " +
				"run the same coordinator, participant and table as a cluster."},
		},
		Scenarios: []Scenario{
			{
				Name: "move", Line: "half of the slots move to a new shard, which crashes on the way",
				Lesson: "Shard 1 joins while a client transfers money. Shard 0 copies half of its slots there, and keeps serving them. Shard 1 " +
					"crashes, so the move is aborted, and shard 1 removes its partial copy. In the second attempt, shard 0 holds the slots " +
					"for the last changes, and then logs a catalog with the new owner. That one record commits the move, so every read has the same total.",
				Faults: "crash 1 at 55ms for 10ms",
				World:  sharded(2, shardsim.Move, 260*time.Millisecond),

				Unexplorable: realReplicas,
			},
			{
				Name: "transaction", Line: "a transfer between two shards survives the crash of its coordinator",
				Lesson: "The accounts rent and food are on shards 1 and 2. Both promise their part of a transfer, and then the coordinator " +
					"crashes before it has decided. A participant never decides, so both stay PREPARED. The next leader of shard 0 finds " +
					"promises without a decision, and aborts them. The client learns only that the outcome is unknown, and no money is lost.",
				Faults: "crash 0 at 162ms for 20ms",
				World:  sharded(3, shardsim.Transaction, 280*time.Millisecond),

				Unexplorable: realReplicas,
			},
		},
	}
}

func sharded(shards int, lesson shardsim.Lesson, calm time.Duration) *sim.Scenario {
	faults := sim.Model{Even: true, Crashes: 2, Cuts: 1, Pauses: 1, Loss: 0.05}
	return shardsim.Scenario(shardsim.Config{Shards: shards, Lesson: lesson, Calm: calm, Faults: faults})
}
