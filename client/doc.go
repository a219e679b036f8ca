// Package client is a WeensyDB database on the network, with the methods, types and
// errors of one inside a program, package weensydb's DB. A program moves from the one
// to the other by changing the line that opens it:
//
//	db, err := weensydb.Open(weensydb.Config{Dir: "data"})
//	db, err := client.Open(client.Config{Addr: "127.0.0.1:11211"})
//	...
//	defer db.Close()
//	err = db.Set(ctx, "hello", []byte("Hi"), client.TTL(time.Hour))
//	item, err := db.Get(ctx, "hello")
//
// The server is "weensydb serve", or a program that embeds the database and has a
// listener. The package depends on the standard library only.
//
// # Clusters
//
// Config.Addr may list the nodes of a cluster. The client follows the leader, and sends again
// what a node has declined to execute, so a planned change of leader fails no call. When a
// leader is lost, a write that it may have executed returns ErrUnknownOutcome, unless the
// server can recognize a repetition. Locks and leases outlast a failover that is shorter than
// two thirds of their TTL.
//
// # TLS and users
//
// Config.TLS, Config.User and Config.Password apply to every connection. A rejected login or
// certificate is ErrAuth, and a request beyond the user's rights ErrDenied; neither is retried.
// If the server starts to reject new connections and none is left, operations fail at once, and
// trigger at most one attempt per connection and second.
//
// # Several items
//
// GetMulti reads many keys in one round trip. Update changes several at one instant,
// depending on what is in them: it reads, a function decides, and what that has decided
// is committed if nobody has been faster.
//
// # Several programs
//
// Mutex is a lock that one program at a time holds, Election makes one the leader, and a
// Mailbox carries messages between them. A Grant renews itself and tells when it is Lost.
// With Tx.Fenced an Update happens only while a lock is held; with Tx.Ack a message is
// consumed at the same instant.
//
// # Errors
//
// An operation that fails returns an *OpError, in which errors.Is finds one of
// ErrNotFound, ErrExists, ErrNotStored, ErrNotNumber, ErrNoMemory, ErrTooLarge, ErrKey,
// ErrNoDisk, ErrFailed, ErrAborted, ErrAuth, ErrDenied, ErrClosed, the context's error or
// that of the connection; and of locks and mailboxes ErrBusy, ErrLost, ErrEmpty, ErrFull,
// ErrNoLog. If ErrUnknownOutcome is among them, nobody knows whether the operation has
// happened or still will. Otherwise it has not.
//
// # Other than inside a program
//
//   - Times are rounded up to a second, and end on 2038-01-19. Item.Expiry is told by this
//     machine's clock, and up to a second early if the item was stored with a TTL.
//     CompareAndSwap stores it again: if this clock is not that of the server, the item's
//     end moves by the difference each time.
//   - Item.ID is 0.
//   - Reading an item that a memcached client has marked stale counts as its mg does: that
//     client is not told any more to renew it.
//
// # The life of an operation
//
//	caller:  Get, Set, ... --> call: request --> queue --+        +--> answers
//	                                                     |        |
//	a connection, of a few:                  write many together  read, in the same order
//	                                                     |        |
//	server:                                              +--------+
//
// Callers put their requests in one queue, from which each connection takes what there
// is. A caller whose context ends leaves; its reply is read in its turn, and dropped.
// methods.go has the operations, ask.go how one is sent until it is answered, call.go
// what caller and connection share, pipeline.go the connection, tx.go and update.go
// transactions, failover.go the change of leader.
//
// Whoever waits for a lock or a message has a connection of its own (coordinate.go), since
// what is sent behind a request that waits would wait, too. Everything else about locks and
// mailboxes (mutex.go, grant.go, election.go, mailbox.go) is the same inside a program and
// on the network: it asks a Coordinator.
//
// # Limits on replies
//
// A line may have 2 KiB and a value 512 MiB; memory is allocated as the bytes arrive.
// Locks accepts
// 1,048,576 locks. Prepared accepts 1,024 transactions of 2,048 keys each. A reply beyond these limits
// closes the connection and fails the call.
package client
