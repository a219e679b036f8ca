package lab

import (
	"time"

	"weensydb/sim"
)

func singleDecree() *Protocol {
	return &Protocol{
		Name:  "paxos",
		Title: "Paxos: consensus on one value by majority",
		Facts: []Fact{
			{"states", "A proposer (ann, ben) is IDLE, PREPARING (phase 1), PROPOSING (phase 2), REJECTED or DECIDED; it is also the " +
				"learner. An acceptor (1, 2, 3) logs the highest ballot that it has promised and the last proposal that it has " +
				"accepted. A value is chosen when a majority has accepted it in one ballot."},
			{"messages", "PREPARE opens a numbered ballot. PROMISE rules out lower ballots, and reports what the acceptor has accepted. " +
				"ACCEPT proposes a value, and ACCEPTED is a vote for it. REJECT names a higher ballot."},
			{"cost", "4N messages in two round trips for N acceptors. Forced writes: 2 at each acceptor, 1 at the proposer."},
			{"failure model", "Messages may be lost, delayed and duplicated. Nodes crash and restart with their logs intact. " +
				"Progress needs one proposer and a majority of the acceptors."},
			{"limitations", "Proposers can preempt each other forever. An acceptor that loses its state breaks agreement."},
			{"remedy", "Back off for a random time, or elect one proposer, as raft does for a whole log of values. Sync before every vote."},
			{"source", "L. Lamport, The Part-Time Parliament, 1998, and Paxos Made Simple, 2001. The code is in internal/lab/models/paxos."},
		},
		ExploreWarning: "two proposers that each use three acceptors, as in proposer-dies and back-off, can have too many states " +
			"for a complete search; durable-promise is small enough",
		Result: chosenValue,
		Scenarios: []Scenario{
			{
				Name: "fault-free", Line: "a value is chosen in two round trips",
				Lesson: "Ann sends PREPARE for ballot 1. Two promises are a majority, and neither reports a value, so she may propose her " +
					"own. Tea is chosen when the second acceptor logs it, and Ann learns that from the second ACCEPTED. The " +
					"invariant \"the exact cost\" checks for 4N = 12 messages and 2N+1 = 7 forced writes.",
				World: in(sim.Model{Delay: 3 * time.Millisecond}, costs(consensus(3, backOffSlot, time.Millisecond), 12, 7), ""),
			},
			{
				Name: "lost-promise", Line: "a PROMISE message is lost, and a majority is enough",
				Lesson: "The PROMISE of acceptor 1 is lost. Acceptors 2 and 3 are a majority, so Ann continues without delay, where " +
					"two-phase commit would abort. Drop a second PROMISE, and she retries with a higher ballot after 20 ms. " +
					"A lost message is harmless, but a promise that its acceptor loses is not: see forgotten-promise.",
				Faults: "lose 1->ann PROMISE 1",
				World:  in(withDeath(storm), consensus(3, backOffSlot, time.Millisecond), ""),
			},
			{
				Name: "forgotten-promise", Line: "an acceptor forgets its promise, and two values are chosen",
				Lesson: "These acceptors incorrectly keep promises only in memory. Ann uses the majority 1 and 2, and Ben uses 2 and 3. " +
					"His acceptors promise ballot 2 and report no value, so he may propose coffee. Acceptor 2 restarts and accepts " +
					"Ann's tea in ballot 1, which it had promised to reject. Tea is chosen, and then so is coffee. The scenario " +
					"durable-promise cures this.",
				Faults: restartAfterPromise,
				World:  in(restarts, wrapCores(rivals(backOffSlot), forgetPromises), oneChosen),
			},
			{
				Name: "durable-promise", Line: "an acceptor recovers its promise from its log",
				Lesson: "Acceptor 2 crashes as in forgotten-promise, but has synced its promise before sending it. After the " +
					"restart it rejects ballot 1, so tea gets only one vote. Coffee is chosen. Ann's next ballot finds both " +
					"values, and adopts the one with the higher ballot.",
				Faults: restartAfterPromise,
				World:  in(restarts, rivals(backOffSlot), ""),
			},
			{
				Name: "dueling-proposers", Line: "two proposers preempt each other forever",
				Lesson: "These proposers take 2 ms between their phases, and retry at once when rejected. Ben's PREPARE arrives before " +
					"Ann's ACCEPT, which is therefore rejected. Her next PREPARE does the same to him, and so on. This is a " +
					"livelock: nothing fails, but no value is ever chosen. The scenario back-off cures this.",
				World:        in(sim.Model{Delay: 200 * time.Microsecond}, endingAt(24*time.Millisecond, duel(0)), proposersDecide),
				Unexplorable: "a livelock is an endless run, and an exploration checks liveness only where a run ends",
			},
			{
				Name: "back-off", Line: "a random wait ends the duel",
				Lesson: "As in dueling-proposers, but a rejected proposer waits a random number of 10 ms slots, from a range that doubles " +
					"each time. Soon one waits long enough for the other to finish, and then adopts the chosen value. A long duel " +
					"becomes unlikely, but not impossible. Safety never depends on timing.",
				World: in(withDeath(storm), duel(backOffSlot), ""),
			},
			{
				Name: "proposer-dies", Line: "a decision survives its proposer",
				Lesson: "Ann sends ACCEPT to acceptors 1 and 2, and crashes permanently. Tea is chosen, although no node knows it. Then " +
					"acceptor 1 fails too. Ben wants coffee, but every majority includes an acceptor that reports tea, so he must " +
					"propose tea. Compare two-phase-commit/coordinator-dead, which blocks.",
				Faults: "crash ann after send ACCEPT 2\ncrash 1 at 8ms",
				World:  in(withDeath(storm), consensus(3, backOffSlot, time.Millisecond, 10*time.Millisecond), ""),
			},
			{
				Name: "lost-majority", Line: "without a majority, nothing is chosen",
				Lesson: "Two of the three acceptors fail permanently, so each ballot gets one promise and times out. Ann cannot tell this " +
					"from a partition behind which the other two have chosen a value, so she must not decide. Tolerating F " +
					"failures takes 2F+1 acceptors.",
				Faults: "crash 2 at 0s\ncrash 3 at 0s",
				World:  in(sim.Model{Deaths: 3}, endingAt(80*time.Millisecond, consensus(3, backOffSlot, time.Millisecond)), proposersDecide),
			},
		},
	}
}

const restartAfterPromise = "crash 2 after send PROMISE 2 for 1ms"

var restarts = sim.Model{Crashes: 16, Even: true}
