// Package lock is the state machine for locks and mailboxes. It has no clock, log, goroutine or
// connection: its owner guards a [Table] with one mutex, and passes in the time and the log
// positions.
//
// Applications do not need this package. They use the locks and mailboxes of package weensydb or
// package client.
//
// # A request
//
//	r := Request{Op: Lock, Names: []string{"a"}, TTL: 5000, Wait: 1000}
//	d := t.Decide(&r, now)                  computes the result, changes nothing
//	t.Wait(&r, handle, now)                 if d.Status is Busy, and r may wait
//	position := append d.Effect to the log  if it has one
//	t.Apply(&d, position, now)              applies the effect, cannot fail
//
// The Table stays locked throughout. If the log has no space, nothing has changed, and the request
// is decided again later.
//
// In a transaction, Fence, Ack and the sends are decided with its other conditions. If all hold, the effects
// go into one record, and are applied together.
//
// After each request, and at the time that Due reports, the owner calls Next until it returns
// nothing, and handles each decision in the same way. Next expires leases and answers waiters.
// Changes caused by time and by queues are thus logged too, and the log alone reproduces the state.
//
// # Terms
//
//	lock      a name that has a holder or a waiter; other names take no memory
//	grant     the result of Lock: a lease on one or more names
//	fence     a grant's fencing token: the position of its record. The protected resource
//	          must reject a stale one, because a paused client may not know that its
//	          lease has expired
//	mailbox   a queue of messages, and its waiters
//	token     the position at which a message was leased; only the latest lease can
//	          acknowledge it
//	waiter    a request in the queue of each of its names, in memory only
//	answer    the saved result of a request with an ID, which a retry gets again
//
// # A picture
//
//	lock       a          b          c          d
//	held by    17         17         12         none
//	first      w1 {a}     w2 {b,c}   w2 {b,c}   w3 {c,d}
//	then       w4 {a,b}   w4 {a,b}   w3 {c,d}   w5 {d}
//
// When 17 ends, w1 gets a. When 12 has ended as well, w2 gets b and c, and so on.
//
// # Fairness
//
// A waiter joins the queue of each of its names. It acquires all of them atomically, once each is
// free and it is first in each queue. No request, waiting or new, overtakes a waiter. Therefore:
//
//   - Order: of two waiters that share a name, the earlier is granted first.
//   - No deadlock: all queues are in order of arrival, so a waiter waits only for earlier
//     waiters and for holders. Holders wait for nothing: their names were granted together,
//     and are released when the lease ends.
//   - No starvation: the set of requests ahead of a waiter only shrinks. The oldest waiter is
//     first in all its queues, and gets its names when the current grants end.
//
// The cost is that a lock may be idle, as d is above, while its first waiter waits for another. The
// simpler rules are worse. If requests could overtake, a waiter for two names could starve while
// others take them alternately. Acquiring names one by one in a global order also avoids deadlock,
// but the lease on the first can expire while its holder waits for the rest.
//
// A mailbox uses the same queue: it counts as free when it has a message.
//
// # Order of messages
//
// A mailbox delivers messages in the order sent. The first two times that the lease
// of a message expires, it returns to its old place, so a single receiver that
// crashes and restarts still sees that order, with duplicates. From the third expiry
// on it returns to the back of the queue: a message that hangs every receiver is
// never dropped, but does not starve the others. Several receivers start messages
// in order, and may finish them in any.
//
// A delayed message, from SendAfter or Release, joins the back of the queue when its delay ends. Each message
// counts its deliveries, which follow from the log. Its attempts, and the ID of a Reserve, need further effects that
// only package store logs; see attempt.go.
//
// # Time
//
// Only Next expires a lease, and only when it is due. Until then a late Renew or Unlock succeeds,
// which is harmless because no other grant has been made. The owner may therefore call Next late,
// but its clock must be monotonic and must not run fast. A time earlier than one already seen
// counts as that one. After Restart, every lease starts again at its full duration.
//
// A delay may last for weeks, so it must not start again. Its end is logged as a time of the wall clock, which
// the owner passes to SetClock. A jump of that clock can end a delay early, but never loses the message.
//
// # Invariants
//
//	L1  at most one grant holds a name, whatever its clients believe
//	L2  the fencing tokens of a name always increase
//	L3  no request is granted a name for which an earlier request waits
//	L4  a grant is renewed and released by its fencing token alone
//	L5  no lease ends early
//	L6  a grant holds all of its names for its whole duration
//	L7  a waiter waits for a holder or for an earlier waiter
//	L8  replaying the effects in order reproduces the state
//	L9  a retry of a request with an ID gets the grant or the place of the original
//	M1  a message goes to one receiver at a time; once received or acknowledged, to none
//	M2  the oldest available message is delivered first; a requeued one counts as new
//	M3  a message is kept until it is received or acknowledged
//	M4  only the current holder can acknowledge a message, extend its lease or give it back
//	M5  no message is delivered before its delay has ended by the wall clock
//
// The tests explore every interleaving for three clients and two locks, or a mailbox, and must
// catch a mutant for each invariant but M5, which a model test and the simulation of clusters check.
//
// # Prepared transactions
//
// A prepared transaction must remain able to commit, so the grants that fence it must not end, and
// the messages that it acknowledges must not be redelivered. Pin suspends their leases, and a
// request that would end one gets the status Bound. After Unpin the lease starts again.
//
// # Reading the package
//
// request.go and effect.go define the input and output, table.go has the steps,
// waiter.go the queues, grant.go and mailbox.go what each operation means, pin.go what
// prepared transactions add. message.go has the states of a message, backlog.go its packed form, wallclock.go
// the delays and ages, and limits.go the limits of a mailbox. index.go orders names and messages, and owner.go
// separates users. snapshot.go and restore.go save and load the state in bounded memory, for package store.
package lock
