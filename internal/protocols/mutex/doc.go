// Package mutex is mutual exclusion among nodes without a server. Its types are pure cores
// that take the commands Acquire and Release; a program uses package peer.
//
//	Classic      Ricart and Agrawala's algorithm, as published
//	Member       the same with membership views, which tolerates failures
//	Coordinator  the elected leader keeps a queue
//	Ring         a token circulates, and the elected leader replaces a lost one
//	Leadership   the elected leader holds the lock itself
//
// Applications do not need this package. They use the locks of package peer.
//
// # Locks built on an election
//
// The last three run an election.Majority, whose rules E1 to E4 they rely on. A node holds a
// lock only while its lease lasts without interruption. A new leader grants nothing until each
// node has either reported what it holds, after accepting the new epoch, or expired. A node
// ignores grants and tokens of earlier epochs from then on. So every holder is known to the
// leader that grants next, or has lost its lock. A fencing token is the epoch times 10^9 plus
// the number of the grant in that epoch. Only the election writes to the log.
//
// # Ricart and Agrawala's algorithm
//
//	a node that wants the lock    sends REQUEST(time, id) to all others, with its Lamport time
//	a node that receives REQUEST  sends REPLY; but if it holds the lock, or requested it
//	                              earlier, it defers the REPLY until it releases the lock
//	a node that has every REPLY   enters the critical section
//
// That costs 2(N-1) messages per entry. Requests are totally ordered by (time, id). Classic is
// exactly this algorithm. It needs lossless links and nodes that never fail, because every node has
// to reply.
//
// A fencing token is the time of the request, with the node's rank in the low 8 bits. Tokens
// increase from entry to entry. Suppose that a enters before b, so b replied to a's request. If b
// had not yet made its own request, its clock moved past a's request first. If it had, it replied
// only because a's request was the earlier one. Either way, a's token is the smaller.
//
// # Views
//
// One failed node blocks Classic forever. A Member therefore asks only the nodes of its View, a
// numbered set that is a majority of all nodes. A node that suspects a member, or that rejoins,
// proposes a view of the members that answer it. It adopts that view at once, and any node that
// learns of a newer view adopts it too and never returns to the old one. No votes are counted:
// since all members have to reply in their view, nothing is granted in it until a majority has
// adopted it.
//
//	all reply      5 does not answer      5 is back, and all answer it
//	view 0  -----> view 1            ---> view 2
//	{1,2,3,4,5}    {1,2,3,4}              {1,2,3,4,5}
//
// Every message carries its sender's view, its send time, and the newest message that the sender
// has received from the recipient. Every message therefore also renews a lease: a node may hold
// locks while it knows that a majority has heard from it within the lease period.
//
// V1. Any two views share a node, because both are majorities. A node is in one view at a time, and
// its view number only increases, also across restarts.
//
// V2. A node enters when all members of its view have replied in that view, and only while its
// lease is valid.
//
// V3. A node that excludes another lets no node enter until the last lease that it renewed has
// expired; after a restart, until any lease could have. The others wait 17/16 of a lease period,
// which allows for clocks that are up to 3% fast or slow. The lease's holder gives up earlier, by
// the interval between two messages.
//
// V4. A holder that remains a member keeps the lock in the next view, and defers its replies there.
// A holder that any intermediate view excluded has lost the lock, because another node may have
// entered in that view. Each member logs and reports since when the holder has been in all its
// views.
//
// V5. A node repeats its request in every view, once it has heard from all members there. By V1,
// one of them replied to every request granted in an earlier view, so the node's clock has passed
// those requests. Clocks never go back, because the log holds an upper bound for them.
//
// Together these rules ensure that at most one node holds a lock within its lease, and that fencing
// tokens increase, under any failure except the loss of synced writes. Suppose that x enters in its
// view while e, which entered earlier, holds the lock. If e is a member of x's view, it has replied
// there, which a holder does not do; or it has moved to a newer view without x and entered there,
// and then V3 made it wait for x's lease to expire. If e is not a member, its lease comes from a
// majority, of which one node is in x's view. That node renewed the lease either before it joined
// the view, and then V3 made x wait, or afterwards, and then V4 ended e's grant. Fencing tokens
// cover the remaining cases: a clock that drifts more than 3%, and a process that pauses beyond its
// lease.
//
// If single links are broken, views change until the members of one are fully connected; a node
// that cannot hear all of them stays out. A member that no majority answers cannot propose a view:
// it reports that it is isolated, and the others exclude it. For five nodes, TestBrokenLinks tries
// every set of links, broken at random times. That is not a proof: finding such a majority is a
// clique problem.
//
// Nodes may crash, but must not be Byzantine. One that sends a clock or a view number just below
// the accepted maximum stops the group permanently.
//
// A minority makes no progress: its State is BLOCKED, and names the unresponsive nodes. It never
// continues alone, because it cannot tell a failed majority from a network partition.
//
// # Alternatives
//
// A majority vote for each entry needs no views, but two nodes can split the votes and yield to
// each other forever, and it is a different algorithm. A view coordinator, as in Viewstamped
// Replication, orders the views so that V4 needs no field in the messages, but takes two rounds and
// a third role. Ending every grant with its view is simpler still, but then any restart would abort
// a long job such as a backup.
//
// Sources: G. Ricart and A. K. Agrawala, An Optimal Algorithm for Mutual Exclusion in Computer
// Networks, 1981; C. Gray and D. Cheriton, Leases, 1989; B. Oki and B. Liskov, Viewstamped
// Replication, 1988.
package mutex
