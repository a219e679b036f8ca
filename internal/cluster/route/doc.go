// Package route carries the requests of a node's clients to the leader, so that their sessions
// survive a change of leader. Each node keeps one channel to the leader. A leader has one to itself,
// for the requests of its own clients that have to wait.
//
// A Sender and a Leader are the two ends of a channel. They have no goroutines and do no I/O, and
// the simulation runs them unchanged. A Router gives them connections and clocks, and implements
// backend.Router. The Sender's work is in flight.go (a window from submission to outcome), queue.go (waiting for a
// channel), line.go (the messages of a channel) and settle.go (a lost channel).
//
// A Sender numbers each backend.Window. The Leader executes its requests in order, and stops at the
// allowance for values, after a refusal, or before a held key, unless its request is the first.
// It answers what it has executed, and the session sends the rest as a new window.
//
// Listings and the pulls of a watch have an allowance too, so a node gets no answer for which it has no
// memory. budget.go says what the leader holds, and flowcontrol.go how waiters receive large messages.
//
// With shards, a node also keeps a channel to the leader of every other group. It never witnesses a read
// there, and for rule 5 it reads that group's committed log over its next channel. Channels also carry
// the messages of package shard, and the catalog.
//
// # Rules
//
//  1. A client has one window at a time, even with noreply, unless the later ones are chained; see chain.go.
//  2. No result, including a cancellation, leaves the leader before its round completes. The exception
//     is a read that the sending node has witnessed, or that the leader's lease covers; see package replica.
//  3. A channel has a lease: one election timeout from when the Leader sent the last heartbeat that
//     the Sender has echoed. The Table checks it before it logs a change or a grant, under the lock
//     that orders the request. Expiry ends the channel and its waits for good.
//  4. A Sender that hears nothing for one lease stops echoing. It reports an unknown outcome only
//     when rule 5 has settled the channel, or two leases after its last echo.
//  5. Before it executes a window with effects, the Leader raises the channel's high-water mark to
//     that number. Each entry of the Raft log carries notes: the marks that have changed, the small
//     answers of its round, and the channels that have ended. A Sender settles a lost channel from
//     the committed log of its own node, once that has the end of the channel or an entry of a later
//     term. If entries are missing, as after a snapshot, the mark is unknown, never zero.
//  6. An unanswered window gets the answer in the log, if there is one. It is sent again only if it is
//     above the mark, was refused, or has no effects. Otherwise its outcome is unknown. That includes
//     a waiter, which may have been granted.
//  7. A window waits a limited time for a leader. After that wait, it is not sent if it has effects
//     and its client has left, because the client may have retried elsewhere. Leading quiet writes are still sent.
//  8. "Not executed" is reported only for a window that has had no effect and will have none.
//  9. A planned transfer refuses new windows, cancels all waits and sends all answers, so it leaves no
//     outcome unknown. Waiters are sent again with their remaining time.
//  10. The writes of a node that share a key are executed in the order of their entry; see order.go.
//  11. A window has no effect after its deadline, if it has one; see deadline.go.
//
// Rules 3 and 4 guarantee order, not time: a write may commit after its outcome was reported as
// unknown, but is never ordered after a request that began later than that report. This assumes that
// the leader's monotonic clock keeps running.
package route
