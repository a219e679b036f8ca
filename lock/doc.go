// Package lock is the state of the locks and mailboxes with which clients
// coordinate. It knows no clock, log, goroutine or client: its owner guards a Table
// with one lock, and passes in the time and the positions of what it has logged.
//
// # A request
//
//	r := Request{Op: Lock, Names: []string{"a"}, TTL: 5000, Wait: 1000}
//	d := t.Decide(&r, now)                  computes the answer, changes nothing
//	t.Wait(&r, handle, now)                 if d.Status is Busy, and r may wait
//	position := append d.Effect to the log  if it has one
//	t.Apply(&d, position, now)              makes it true, cannot fail
//
// The Table stays locked meanwhile. If the log has no room, nothing has happened, and
// the request is decided again later.
//
// In a transaction, Fence and Ack are decided with its other conditions; if all hold,
// the effects go into one record, and are applied together.
//
// After each request, and when Due says so, the owner calls Next until there is
// nothing left, and treats what it decides in the same way. It expires leases and
// answers those who wait. So all that time and queues do goes through the log as
// well, and the log alone gives the state again.
//
// # Terms
//
//	lock      a name that somebody holds or waits for; others take no memory
//	grant     what a Lock gives: one name or several, for a lease
//	fence     the number of a grant: the position of its record. Whatever the lock
//	          protects must refuse a fence that is not the present one, for a client
//	          that was asleep may not know that its lease is over
//	mailbox   messages, and those who wait for one
//	token     the position at which a message was lent: only its last taker can
//	          acknowledge it
//	waiter    a request in the queue of each of its names, in memory only
//	answer    what a request with an ID was told, so that it can be repeated
//
// # A picture
//
//	lock       a          b          c          d
//	held by    17         17         12         nobody
//	first      w1 {a}     w2 {b,c}   w2 {b,c}   w3 {c,d}
//	then       w4 {a,b}   w4 {a,b}   w3 {c,d}   w5 {d}
//
// When 17 ends, w1 gets a. When 12 has ended as well, w2 gets b and c, and so on.
//
// # Who is next
//
// A waiter stands in the queue of each of its names, and gets all of them at once,
// when each is open and it is the first in each of these queues. Nobody, waiting or
// new, takes a name before which another waits. Therefore:
//
//   - Order: of two that wait and have a name in common, the earlier is granted first.
//   - No deadlock: all queues are in the order of arrival, so that a waiter waits
//     for earlier ones and for holders only, and holders wait for nothing: what they
//     hold was granted at once, and ends with its lease.
//   - No starvation: those before a waiter only become fewer. The oldest of all is
//     first everywhere, and gets its names when those who hold them now have ended;
//     nobody else can take them.
//
// The price is that a lock may stand idle, as d does, since its first waiter waits for
// another as well. Two simpler rules lost. If those who can go may pass, then who
// wants two names may wait for ever while others take them in turns. If names are
// taken one by one, in a global order, there is no deadlock either, but the lease on the
// first runs out while its holder waits for the rest.
//
// A mailbox has the same queue: it is open when it has a message.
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
// # Time
//
// Only Next ends a lease, and only if the time for it has come; until then a late
// Renew or Unlock succeeds, which is harmless, since nobody else was granted
// anything. So the owner may call Next late, but the time that it passes in must not
// run ahead: its clock follows the seconds that pass, whatever happens to the date.
// (What was read before another's time counts as that: time does not go back.)
// No effect has a time in it. After Restart, every lease begins anew.
//
// # Invariants
//
//	L1  at most one grant holds a name, whoever believes to
//	L2  the fences of a name grow, for ever
//	L3  nobody is granted a name for which an earlier request waits
//	L4  a grant is renewed and given back by its fence alone
//	L5  no lease ends early
//	L6  a grant holds all of its names, from its beginning to its end
//	L7  who waits, waits for a holder or for one who came before
//	L8  the effects, applied in order, give the same state again
//	L9  a repeated request with an ID gets the grant or the place of the first
//	M1  a message goes to one receiver at a time; once received or acknowledged, to none
//	M2  what is given out is the oldest message there; a requeued one counts as new
//	M3  a message is there until it is received or acknowledged
//	M4  only its last taker acknowledges a message
//
// The tests explore every order of events for three clients and two locks, or a
// mailbox, to the end, and must find what is wrong with variants that break each of
// these.
//
// # Between two phases
//
// A prepared transaction has promised that it can commit, so the grants that it is fenced
// by must not end, nor the messages that it acknowledges come back. Pin stops their leases,
// and who would end one is answered Bound. After Unpin the lease begins anew.
//
// # Reading the package
//
// request.go and effect.go say what goes in and out, table.go has the steps,
// waiter.go the queues, grant.go and mailbox.go what each operation means, pin.go what
// prepared transactions add. index.go orders the names, and owner.go separates users.
package lock
