// Package commit implements two-phase commit, which makes a transaction atomic across several
// nodes. [Coordinator] and [Worker] (a participant) are pure state machines in the sense of package
// machine. Each transaction has its own instances.
//
// # The two machines
//
// Each arrow is labeled with its input, and below that with its output. A record in
// brackets is logged and synced first.
//
//	           COORDINATOR                                  WORKER
//
//	              INIT                                       INIT
//	                |                                       /    \
//	              Begin                              PREPARE      Cancel, INQUIRE, ABORT,
//	          PREPARE to all                   [READY], YES        time-out
//	                |                                   /            \ [ABORT]
//	              WAIT                              READY             \
//	             /    \                            /     \             \
//	       a NO,       YES from all          COMMIT       ABORT         |
//	    time-out        \                 [COMMIT], ACK    \ [ABORT]    |
//	ABORT to all   [COMMIT], COMMIT to all      /           \           |
//	         /            \                    /             \          |
//	     ABORT           COMMIT             COMMIT            `---> ABORT: a late
//	                       |                                        PREPARE gets a NO
//	                ACK from all: forget
//
// A message named after a state reports that its sender is in that state. So COMMIT and
// ABORT carry the decision from any sender, and a node answers INQUIRE with its state.
//
// # Cost
//
// For N workers, without faults: 3N messages, and N more for the acknowledgements of
// a COMMIT. Forced writes: two at each worker, one at the coordinator, and none at
// the coordinator if the transaction aborts.
//
// # Presumed abort
//
// A coordinator logs only COMMIT. An empty log means that it had not decided or had aborted, so it
// answers inquiries with ABORT. An ABORT therefore needs no acknowledgement, and is forgotten
// immediately. A COMMIT is forgotten once all workers have acknowledged it, because none will ask
// again. The notice Finished reports that.
//
// This requires that a transaction begins only once, even across restarts of its coordinator: a
// transaction's name must never be reused.
//
// # Timeouts and recovery
//
//	coordinator in WAIT     aborts
//	coordinator in COMMIT   resends COMMIT until all workers have acknowledged it
//	worker in INIT          aborts
//	worker in READY         inquires until it learns the decision; it must not decide alone
//
// After a crash, a coordinator aborts unless COMMIT is in its log: it never begins the same
// transaction again, and answers inquiries with ABORT. A worker resumes in its logged state, and
// inquires immediately if that is READY. If its log is empty, it had not prepared and the work is
// lost: its program calls Cancel, or redoes the work.
//
// # Cooperative termination
//
// A worker in READY asks the coordinator and the N-1 other workers that PREPARE named, which takes
// at most 2(N-1) messages among workers. A worker that knows the decision reports it. A worker in
// INIT has not voted, so no node can have committed. It aborts, and logs that before it replies, so
// that it cannot vote YES after a crash. If all are READY or unreachable, the worker is blocked: it
// holds its locks until a node that knows the decision returns. No two-phase protocol can avoid
// that. The notice Blocked names the locks, and Decided reports how long the wait took.
//
// # Invariants
//
//	C1  no node commits if another aborts
//	C2  the coordinator commits only if every worker has voted YES
//	C3  a node that has reported its state, in a vote or a reply, recovers from any crash in
//	    that state or a successor of it
//	C4  a node never reverses a commit or an abort
//	C5  a worker in READY never decides by itself
//	C6  once all nodes are up and messages arrive, all decide, and the coordinator forgets
//
// They hold if messages are lost, delayed or duplicated and nodes crash, but not if a disk loses
// synced writes or a node is Byzantine.
//
// Sources: J. Gray, Notes on Data Base Operating Systems, 1978; C. Mohan, B. Lindsay and R.
// Obermarck, Transaction Management in the R* Distributed Database Management System, 1986
// (presumed abort); P. Bernstein, V. Hadzilacos and N. Goodman, Concurrency Control and Recovery in
// Database Systems, 1987, chapter 7 (cooperative termination).
//
// # Reading the package
//
// words.go has the states and messages, coordinator.go and worker.go a machine each.
package commit
