package lab

import (
	"time"

	"weensydb/internal/protocols/commit"
	"weensydb/machine"
	"weensydb/sim"
)

func twoPhaseCommit() *Protocol {
	return &Protocol{
		Name:  "two-phase-commit",
		Title: "Two-phase commit: atomic commit across nodes",
		Facts: []Fact{
			{"states", "Coordinator: INIT, WAIT (for votes), COMMIT or ABORT. Worker (participant): INIT, READY (it " +
				"has voted to commit and holds its locks until the decision), COMMIT or ABORT."},
			{"messages", "VOTE-REQ requests a vote, which is VOTE-COMMIT or VOTE-ABORT. GLOBAL-COMMIT and GLOBAL-ABORT announce the " +
				"decision, and ACK acknowledges a commit. A READY worker sends INQUIRE, which another worker answers with its state. " +
				"The text that 'lab run' prints has PREPARE for VOTE-REQ, YES and NO for the votes, COMMIT and ABORT for " +
				"the GLOBAL messages, and 'silence' for the timeout. Fault scripts accept both names of a message."},
			{"cost", "3N messages for N workers, and N acknowledgements: 4N. Forced writes: 2 at each worker, 1 " +
				"at the coordinator. The coordinator does not log an abort, because a missing record means " +
				"ABORT (presumed abort)."},
			{"failure model", "Messages may be lost, delayed and duplicated. Nodes crash and restart with their logs " +
				"intact."},
			{"limitations", "If the coordinator fails permanently while all workers are READY, they block and keep their " +
				"locks. A disk that loses fsynced data breaks atomicity."},
			{"remedy", "Workers query each other, which helps if one knows the decision or has not voted. The " +
				"remaining case requires a replicated decision: see the scenario shared-decision."},
			{"source", "J. Gray, Notes on Data Base Operating Systems, 1978; C. Mohan, B. Lindsay and R. Obermarck, Transaction Management in the R* Distributed Database Management System, 1986."},
		},
		Result: transactionResult,
		Scenarios: []Scenario{
			{
				Name: "fault-free", Line: "two workers vote to commit, and both commit",
				Lesson: "The coordinator sends VOTE-REQ to both workers. Each logs READY before it sends " +
					"VOTE-COMMIT; from then on it must be able to commit and may not abort on its own. After the last " +
					"vote, the coordinator logs COMMIT and sends GLOBAL-COMMIT. That write is the commit point. The invariant \"the exact " +
					"cost\" checks for 4N = 8 messages and 2N+1 = 5 forced writes.",
				World: in(sim.Model{Delay: 3 * time.Millisecond}, costs(Transaction(2), 8, 5), ""),
			},
			{
				Name: "refusal", Line: "one worker votes to abort and the transaction aborts",
				Lesson: "Worker 2 cancels before VOTE-REQ arrives and sends VOTE-ABORT. One such vote is enough: the coordinator " +
					"aborts and notifies worker 1. It logs nothing, because it answers GLOBAL-ABORT for any transaction " +
					"that has no record.",
				World: in(storm, refused(Transaction(2)), ""),
			},
			{
				Name: "lost-message", Line: "the protocol tolerates the loss of any message",
				Lesson: "Worker 1's VOTE-COMMIT is lost, so the coordinator times out after 20 ms and aborts. Try dropping " +
					"other messages. A lost VOTE-REQ or vote causes an abort. A lost GLOBAL-COMMIT or ACK only causes a " +
					"delay, because the coordinator resends GLOBAL-COMMIT until every worker acknowledges it.",
				Faults: "lose 1->c YES 1",
				World:  in(sim.Model{Loss: 0.5}, Transaction(2), ""),
			},
			{
				Name: "worker-dies-before-vote", Line: "the coordinator times out in WAIT and aborts",
				Lesson: "Worker 2 crashes permanently before VOTE-REQ reaches it. Worker 1 votes to commit. After " +
					"20 ms without the second vote, the coordinator goes from WAIT to ABORT and tells worker 1, which releases " +
					"its lock. That is safe, because no worker can commit before the coordinator has decided. In the random runs " +
					"of 'lab check', crashed nodes restart.",
				Faults: "crash 2 at 1.5ms",
				World:  in(sim.Model{Crashes: 2}, Transaction(2), ""),
			},
			{
				Name: "coordinator-dies-before-vote", Line: "the workers time out in INIT and abort",
				Lesson: "The coordinator crashes permanently before it sends VOTE-REQ. After 20 ms each worker " +
					"goes from INIT to ABORT and releases its lock. That is safe, because the transaction cannot commit without " +
					"its vote. After VOTE-COMMIT it would have to wait: see coordinator-dead. In the random runs of 'lab check', " +
					"crashed nodes restart.",
				Faults: "crash c after step 2",
				World:  in(sim.Model{Crashes: 2}, Transaction(2), ""),
			},
			{
				Name: "worker-crash", Line: "a worker votes, crashes and recovers from its log",
				Lesson: "Worker 2 sends VOTE-COMMIT and crashes. It recovers in READY from its log, asks for the " +
					"decision and learns that it is COMMIT. If it had voted before logging, it would restart in INIT and " +
					"abort a transaction that worker 1 has committed.",
				Faults: "crash 2 after send YES 1 for 50ms",
				World:  in(sim.Model{Crashes: 4}, Transaction(2), ""),
			},
			{
				Name: "decision-from-peer", Line: "a worker learns the decision from another worker",
				Lesson: "The coordinator logs COMMIT, sends GLOBAL-COMMIT to worker 1 only, and crashes permanently. Worker 2 times " +
					"out in READY and sends INQUIRE to the other nodes. Worker 1 answers that it is in COMMIT, so worker 2 " +
					"commits without the coordinator. In the random runs of 'lab check', crashed nodes restart.",
				Faults: "crash c after send COMMIT 1",
				World:  in(sim.Model{Crashes: 2}, Transaction(2), ""),
			},
			{
				Name: "restart-in-ready", Line: "a worker restarts in READY while the coordinator is down",
				Lesson: "Worker 2 crashes after its vote, and the coordinator crashes after it has logged COMMIT. Worker 2 restarts " +
					"first and finds READY in its log. It must not abort, because the coordinator may have committed. Worker 1 " +
					"does not know the decision either, so both block until the coordinator restarts and sends GLOBAL-COMMIT.",
				Faults: "crash 2 after send YES 1 for 10ms\ncrash c after row 16 for 25ms",
				World:  in(sim.Model{Crashes: 4}, Transaction(2), ""),
			},
			{
				Name: "asked-in-init", Line: "workers abort without the coordinator because one has not voted",
				Lesson: "The coordinator crashes after sending VOTE-REQ only to worker 1. Worker 1 is READY and " +
					"cannot decide alone, so it queries worker 2, whose slow clock has kept it from timing out. " +
					"Worker 2 has not voted, so no node can have committed. It logs an abort and then replies.",
				Faults: "crash c after send 1\ndrift 2 by -50%",
				World:  in(sim.Model{Drift: 0.5}, Transaction(2), ""),
			},
			{
				Name: "coordinator-away", Line: "READY workers block until the coordinator restarts",
				Lesson: "Both workers have voted, and the coordinator crashes after receiving one vote. The workers " +
					"query each other, but neither knows the decision, so both block with their accounts locked. " +
					"The coordinator restarts in INIT after 60 ms, has no record of the transaction, and therefore answers each " +
					"inquiry with GLOBAL-ABORT (presumed abort). Each decision shows how long the worker was blocked.",
				Faults: "crash c after step 3 for 60ms",
				World:  in(storm, Transaction(2), ""),
			},
			{
				Name: "coordinator-dead", Line: "the coordinator fails and the workers keep their locks forever",
				Lesson: "As in coordinator-away, but the coordinator never restarts. The workers cannot know whether " +
					"it committed before it failed. Either decision could be wrong, so they block with their " +
					"accounts locked. This is inherent in two-phase commit; the remedy is to replicate the " +
					"decision, as in shared-decision.",
				Faults: "crash c after step 3",
				World:  in(sim.Model{Deaths: 1}, endingAt(80*time.Millisecond, Transaction(2)), decision),
			},
			{
				Name: "shared-decision", Line: "the coordinator fails and another manager finishes its transaction",
				Lesson: "As in coordinator-dead, but the decision is kept in a store (s) that stands for a replicated " +
					"cluster. The coordinator sends PROPOSE to record COMMIT, and crashes for good. After a grace " +
					"period a second manager (m) finds the READY workers and sends TERMINATE, which aborts only an " +
					"undecided transaction. The store answers COMMIT, and m tells the workers. If c crashes before " +
					"it proposes, they abort. Progress needs the store and one manager.",
				Faults: "crash c after send PROPOSE 1",
				World:  in(withDeath(storm), sharedDecision(2, false), ""),
			},
			{
				Name: "late-manager", Line: "a store forgets an abort, accepts a late commit and breaks atomicity",
				Lesson: "This store incorrectly records COMMIT whenever it has no record. The coordinator's PROPOSE " +
					"messages are lost, so the second manager aborts the transaction, and the store forgets it. " +
					"Then a PROPOSE arrives and succeeds. The correct store, in shared-decision, creates the record " +
					"before any worker prepares and accepts COMMIT only while that record exists.",
				Faults: "lose c->s PROPOSE 1\nlose c->s PROPOSE 2",
				World:  in(storm, only(agreement, sharedDecision(2, true)), agreement),
			},
			{
				Name: "impatient-worker", Line: "a READY worker aborts on a timeout and breaks atomicity",
				Lesson: "These workers incorrectly abort after 20 ms without a message. The GLOBAL-COMMIT to worker 2 is " +
					"lost, so worker 1 commits and worker 2 aborts. One account is debited and the other is " +
					"never credited.",
				Faults: "lose c->2 COMMIT 1",
				World:  in(storm, wrapCores(Transaction(2), impatient), agreement),
			},
			{
				Name: "lying-disk", Line: "a disk loses fsynced data and breaks atomicity",
				Lesson: "The coordinator's disk acknowledges the fsync of the COMMIT record without storing it. " +
					"Worker 1 commits. The coordinator then crashes, restarts, finds no record and sends GLOBAL-ABORT " +
					"to worker 2. The protocol depends on fsync, so test how your disks behave on power loss.",
				Faults: "lie c at 0s for 20ms\nlose c->2 COMMIT 1\ncrash c after send 4 for 10ms",
				World:  in(sim.Model{Crashes: 3, Lies: 2, Loss: 0.3}, only(agreement, Transaction(2)), agreement),
			},
		},
	}
}

// storm is the failure model of the protocol.
var storm = sim.Model{
	Loss: 0.3, Repeat: 0.3, Delay: 2 * patience, Drift: 0.3, Crashes: 4, Pauses: 2, Cuts: 2, Clogs: 2,
}

// refused is a world in which the last worker's program gives up.
func refused(s *sim.Scenario) *sim.Scenario {
	s.Commands = append(s.Commands, sim.Command{Node: s.Nodes[len(s.Nodes)-1], Do: commit.Cancel{}})
	return s
}

// impatient makes a worker that does not wait for the decision.
func impatient(m machine.Machine) machine.Machine {
	if _, isWorker := m.(*commit.Worker); isWorker {
		return impatientWorker{m}
	}
	return m
}

// impatientWorker takes silence for an ABORT, which a worker may do in INIT only.
type impatientWorker struct{ machine.Machine }

// Step is that of machine.Machine.
func (w impatientWorker) Step(e machine.Event) machine.Effects {
	if e.Timer != "" {
		e = machine.Event{Now: e.Now, Msg: &machine.Msg{From: coordinator, Kind: commit.Abort}}
	}
	return w.Machine.Step(e)
}

// Clone is that of machine.Machine.
func (w impatientWorker) Clone() machine.Machine { return impatientWorker{w.Machine.Clone()} }
