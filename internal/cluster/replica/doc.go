// Package replica is the deterministic core of a cluster node: Raft, rounds, the life of the
// Table, snapshots and membership. It has no goroutines and does no I/O. A node and the simulator
// run the same code, each with its own Host and Storage.
//
// The owner calls the methods of a Replica one at a time. After one or more events it calls
// Advance, and it calls Advance again at the returned deadline or when Config.Wake asks for it.
//
// # The leader replicates effects
//
// The leader's Table is that of a single node with another log, Rounds. It decides, admits,
// appends and applies a write at once, and the reply waits for the commit. Followers apply
// committed records and decide nothing. Replicating requests instead would need a deterministic
// Table, but admission depends on a random hash seed, grants on waiters, and leases on a local clock.
//
// Work proceeds in rounds, under these rules:
//
//  1. A round's records are one Raft entry, headed by the format version, the first position, the
//     next item ID and the Table's clock. A position out of sequence stops the replica.
//  2. Positions and item IDs are counters of the cluster, not Raft indexes. Uncommitted numbers
//     reach no client and may be issued again.
//  3. Every result, including a miss, a refusal or a grant to a waiter, waits for the round that
//     is open after it was computed.
//  4. A round completes when its entry is committed. With nothing to log, it uses one ReadIndex
//     instead. Both prove leadership, so reads are linearizable. Frequent ReadIndex rounds ask only
//     the fastest quorum; see readQuorum.
//  5. A round is also an entry if it is the first of its term, if an ID was issued, or if an
//     expiry later than the logged clock has taken effect. Otherwise a successor with a slower
//     clock would revive expired items.
//  6. A leader serves only after it has applied the empty entry of its term. Every lease then gets
//     its full length again, so it ends late but never early.
//  7. A round is proposed once, and is proposed and completed only in its own term. If Raft drops
//     it, Raft is restarted from the log, because the library has no call to step down.
//  8. A deposed leader aborts the sessions that wait for a round. It then undoes the changes that are not known to be
//     committed. If it cannot, it rebuilds its Table from the snapshot and the log; see rule 23.
//  9. A planned transfer stops admission and completes all rounds first, so it needs no undo.
//     If it fails, admission resumes. A round that waits for disk space is left to rule 8.
//  10. Of three voters, the leader and one other are a quorum. A read from that node needs no round if
//     the node was in no later term after the read began, and the result rests only on committed
//     records and on expiries up to the committed clock.
//  11. Rounds overlap, but complete in order. A round of reads may have seen the records of any earlier
//     one. flight.go says when a round starts.
//
// # Leases
//
// From group.LeaseReads on, a leader with a Config.LeaseClock answers gets without a round while it
// has a lease. They are linearizable if all monotonic clocks run within 5% of true time. The library's own
// lease is not used: it counts ticks, so a paused leader would serve stale data. Every node follows rules 12
// and 13, with or without that clock.
//
//  12. Heartbeats ask for a promise, which lasts Config.Lease from when one is accepted. The leader
//     promises too. A node that has just started assumes that it has promised.
//  13. A vote reports what remains of the voter's promise, and the candidate counts its own. The winner
//     commits nothing until those of a quorum have ended, because it withholds acknowledgments from Raft. After
//     an election timeout of at least Config.Lease nothing remains, so a failover takes no longer, unless
//     it needs the vote of a node that has just started.
//  14. The lease begins when the leader sent the latest heartbeat that a quorum has acknowledged, and is
//     shorter than a promise by the drift of both clocks. Only a leader that serves, by rule 6, asks for one.
//  15. A read needs no round if the lease was valid at a moment after it arrived, and its result rests
//     only on committed records and on expiries up to the committed clock.
//  16. There is no lease while a change of membership is unapplied or joint. Afterwards it needs
//     a quorum of the new voters.
//  17. Before a transfer, the leader stops asking for promises, and keeps serving until they have ended.
//     Rule 13 has no exception, so a late MsgTimeoutNow is harmless.
//
// # Slow nodes
//
// A node limps if it answers heartbeats, but is too slow to be useful. These rules affect only liveness.
// A limp.Detector makes the decisions.
//
//  18. Every node times its ticks, its writes, and either its rounds or its lag. A wait is a symptom if it exceeds a
//     fixed limit, or three times what a quorum of the other voters reports for the same work. After two election
//     timeouts of symptoms, the node reports that it is slow, and why.
//  19. Long rounds alone do not count against a leader's link, since they may be large. The other voters then
//     measure their bandwidth, and the leader compares its rounds with the time that its traffic would take there.
//     It does the same if requests do not reach it, which most voters must confirm by a lapsed channel or a probe.
//  20. A leader that has been slower than the others for three election timeouts transfers leadership, and then rests:
//     it campaigns late, and is the last choice for a successor. If it cannot complete a transfer in time, it sends
//     MsgTimeoutNow and restarts Raft. That amounts to a crash: votes protect the committed entries, and rule 13 the lease.
//     A leader whose process, disk or link stalls briefly but often hands over too; see limp/stutter.go.
//     A successor should have applied its log.
//
// # Elections
//
// These rules also affect only liveness. A voter that still hears the leader ignores a pre-vote, and rule 13 holds.
// An election.Timer makes the decisions.
//
//  21. A follower's election timeout ends at once if the leader has closed its connections, and a new one fails.
//  22. Followers then campaign in the order of their IDs, at intervals that allow for a round trip and an fsync.
//     Later attempts, and those of a node that had no leader, have random delays.
//  23. A loading node votes and appends, and campaigns late. If it wins, it serves nothing, but copies its log to the
//     others and hands over to the first voter that is ready. So does a winner with a long backlog to apply.
//
// # Old copies
//
// A node whose directory was copied or moved may have forgotten votes and entries. It cannot tell by itself.
//
//  24. Such a node ignores all messages until every other voter has reported its group.Standing, or a leader has kept
//     a quorum without it. It then takes the highest reported term, in which it counts as having voted.
//  25. Until its log is as up to date as each reported one, it does not campaign, and votes only for a log that is.
//  26. If a leader may rely on an acknowledgment that the node has forgotten, the node begins the next term. The
//     winner of that term knows nothing about its log, and repairs it as usual.
package replica
