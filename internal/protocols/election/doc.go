// Package election elects a leader among a fixed group of nodes. Its types are pure
// cores (see package machine); a program uses package peer.
//
// Applications do not need this package. They use the leader election of package peer.
//
// # The bully algorithm
//
// Nodes are ranked by ID: a longer ID ranks higher, and IDs of equal length are compared
// bytewise, so that 10 outranks 9. The highest live node wins.
//
//	a node that suspects the leader   sends ELECTION to all higher nodes
//	a node that receives ELECTION     answers OK, and starts its own election
//	a node that receives no OK        has won, and sends COORDINATOR to all lower nodes
//
// If the highest of N nodes has failed, an election takes N-1 messages when the second
// highest starts it, and N²-N-1 when the lowest does. The leader then sends heartbeats.
//
// Bully is this algorithm. It assumes a synchronous network, in which silence proves that
// a node has failed. A partition or a pause breaks that assumption and gives two leaders.
//
// # Majority epochs
//
// Majority uses the bully algorithm only to choose a candidate. The candidate claims a new
// epoch, and leads once a majority has accepted it. Safety no longer depends on message
// delays, but only on clocks whose rates are within 10% of real time.
//
// E1. An epoch has at most one leader. A node accepts one claim per epoch, never returns
// to an older epoch, and logs both before it answers. Any two majorities intersect.
//
// E2. Every node holds a lease, which ends no later than one lease period after the leader
// sent the last heartbeat that a majority accepted. The leader passes the remainder of its
// own lease to each follower, counted from the time at which that follower last sent ACCEPT.
//
// E3. Once a majority has accepted an epoch, it accepts no heartbeat that an older leader
// sends afterwards. By E2, all leases of older epochs end within one lease period from then.
//
// E4. A leader declares a node expired when a majority accepts a heartbeat that was sent
// 5/4 of a lease period after both the start of the epoch and the node's last ACCEPT. That
// majority shows that no newer leader has renewed the node's lease in the meantime, so the
// lease has lapsed. The extra quarter covers clock drift.
//
// A node may hold a resource only while its lease lasts without interruption. It keeps the
// resource when the leader changes, because an election takes about half a lease period.
// Package internal/protocols/mutex builds three locks on these rules.
//
// Progress requires that the highest eligible node that any member of a majority can hear
// exchanges messages with that majority. Crashes and clean partitions meet this condition.
// A single broken link may not: a node that can send but not receive keeps claiming an
// epoch that it never learns it has won.
//
// Sources: H. Garcia-Molina, Elections in a Distributed Computing System, 1982; C. Gray and
// D. Cheriton, Leases, 1989; B. Oki and B. Liskov, Viewstamped Replication, 1988.
package election
