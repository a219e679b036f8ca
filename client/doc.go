// Package client is the Go client for a WeensyDB server or cluster. A [Client] has the same
// methods, types and errors as an embedded weensydb.DB, so a program switches between the two by
// changing the line that opens the database:
//
//	db, err := weensydb.Open(weensydb.Config{Dir: "data"})
//	db, err := client.Open(client.Config{Addr: "127.0.0.1:11211"})
//	...
//	defer db.Close()
//	err = db.Set(ctx, "hello", []byte("Hi"), client.TTL(time.Hour))
//	item, err := db.Get(ctx, "hello")
//
// The server is "weensydb serve", or a program that embeds the database and has a listener. It must run
// version 0.7.0 or later; an older one causes [errors.ErrUnsupported].
//
// Both implement [Database]. [Fetch] adds cache-aside for typed values, and a [Hook] adds tracing.
//
// # Clusters and crashes
//
// Config.Addr may list the nodes of a cluster, and the client follows the leader. If the leader or a
// single server crashes, calls wait for up to Config.Timeout. Each write takes effect once and gets
// its true result; [ErrUnknownOutcome] lists the exceptions. Locks and leases survive an outage that
// is shorter than two thirds of their TTL.
//
// # TLS and users
//
// Config.TLS, Config.User and Config.Password apply to every connection. A rejected login or
// certificate is [ErrAuth], and a request beyond the user's rights [ErrDenied]; neither is retried.
// If the server starts to reject new connections and none is left, operations fail immediately, and
// each connection tries to reconnect at most once a second.
//
// # Transactions
//
// [Client.GetMulti] reads many keys in one round trip. [Client.Update] runs an optimistic
// transaction, a [Tx], over several keys, and retries it after a conflict.
//
// # Locks and mailboxes
//
// A [Mutex] is a distributed lock, an [Election] chooses a leader, and a [Mailbox] is a message
// queue. A [Grant] renews its lease and reports when it is lost. [Tx.Fenced] commits a transaction
// only while a lock is held, and [Tx.Ack] acknowledges a message atomically with the commit.
//
// For jobs, [Tx.Send] enqueues messages in the same commit, [Mailbox.SendAfter] and [Message.ReleaseAfter]
// delay them, and Mailbox.MaxAttempts moves those that keep failing to a dead-letter mailbox. [Mailbox.Peek]
// and [Client.Mailboxes] show the backlog. The directory examples/mail has a complete worker.
// examples/shortener commits a job together with its data.
//
// # Errors
//
// A failed operation returns an [*OpError]. It wraps one of this package's errors, such as
// [ErrNotFound], the context's error or a network error; test for them with [errors.Is]. If it
// matches [ErrUnknownOutcome], the operation may have taken effect, or still may. Otherwise it has
// not.
//
// # Differences from the embedded database
//
//   - A Client lacks the methods that concern the database's own process: Serve, ServeWeensy,
//     MemcacheAddr, WeensyAddr, MaxConns, Failed and Err.
//   - Times are rounded up to a second. They are capped at the end of the year 9999, or at
//     2038-01-19 if the server is memcached. Item.Expiry is
//     computed from the client's clock, and is up to a second early if the item was stored with a
//     TTL. CompareAndSwap writes it back, so each call shifts the expiry by any difference between
//     the client's clock and the server's.
//   - Item.ID is 0.
//   - Reading an item that a memcached client has marked stale wins the right to recache it, as mg
//     does, so no other client is told to refresh it.
//
// # Implementation
//
// Callers put their requests in one queue, or in two while they mix reads and writes (split.go).
// Each connection writes the queued requests in batches, and reads the replies in the same order.
// If a caller's context is done, its reply is read and discarded. If it has waited long, the
// connection sends fewer requests at a time (congestion.go).
//
// methods.go has the operations, ask.go their retries, call.go the state that caller and
// connection share, conn.go and pipeline.go the connection, tx.go, txentry.go and update.go transactions, failover.go
// the change of leader, and stamps.go the repetition of writes.
//
// fetch.go has Fetch, fetchclaim.go its wait for a value, and fetchsettle.go the end of a load.
// Package internal/clients/recache explains how it passes through a wrapper.
//
// A request that waits for a lock or a message gets its own connection (coordinate.go), because it
// would block the requests behind it. Later ones reuse it, unless it stays idle for a minute (spare.go).
// The rest of the code for locks and mailboxes (mutex.go, grant.go, election.go, mailbox.go)
// uses a [Coordinator], and is shared with the embedded database.
//
// # Limits on replies
//
// A line may have 2 KiB and a value 512 MiB; memory is allocated as the bytes arrive. Locks and Mailboxes
// accept 1,048,576 names. Prepared accepts 1,024 transactions of 2,048 keys each. A reply beyond these
// limits closes the connection and fails the call.
package client
