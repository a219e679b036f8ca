// Package throttle limits the writes of clients to what the log can finish in time.
//
// A log limits its queue in bytes, which a slow disk or link may need minutes for. Every reply is then
// late, the log works for clients that have left, and their retries keep it so. A Throttle keeps that
// queue short, and lets the excess wait where it can still be dropped.
//
// # Rules
//
//  1. A write is admitted while the log has fewer unfinished bytes than the window. The window is what the
//     log completes in a second. While clients are giving up, it is a quarter of that. Both grow with the
//     latency of an idle log, so that distance alone limits nothing. Other writes wait, without an error.
//     If writes are late nevertheless, the Throttle briefly empties the log, to measure that latency again.
//  2. Only the changes of items and the messages that a client sends can wait. Reads, locks, acknowledgements,
//     the ends of prepared transactions, and all that a shard's coordinator does, never enter the queue.
//  3. A waiter is dropped if its front end has withdrawn it, and it has waited for backend.MinDropWait.
//     Its status is then backend.Dropped.
//  4. The oldest waiter is admitted first. While clients are giving up, the newest is, in seven turns of
//     eight: the oldest would be answered too late.
//  5. While the log is overloaded, no write passes an earlier waiter for the same key or mailbox, because its client may
//     have given up that one without telling. A waiter that does not use its turn for a second loses this protection.
//     The requests behind a waiter on its connection do not have it yet. Flushes, deletions by prefix and
//     transactions across shards pass all waiters.
//
// While nothing waits, a write costs one atomic addition, and about one per batch of the log is timed.
package throttle
