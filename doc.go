// Package weensydb is a durable key-value database that a Go program can embed and
// serve to memcached clients.
//
// # Embedding
//
// With no listener in the Config, the database is private to the program:
//
//	db, err := weensydb.Open(weensydb.Config{Dir: "data", Memory: 256 << 20})
//	...
//	defer db.Close()
//	err = db.Set(ctx, "hello", []byte("Hi"), weensydb.TTL(time.Hour))
//	item, err := db.Get(ctx, "hello")
//
// Every operation is atomic, and by default a write is fsynced to the write-ahead log
// before it returns. [DB.Update] runs a transaction over several keys, and [DB.List]
// reads a range of keys in order. [DB.Mutex], [DB.Election] and [DB.Mailbox] coordinate
// processes.
//
// A failed operation returns an [*OpError]. It wraps one of this package's errors, such
// as [ErrNotFound], or the error of the context.
//
// Package client has the same methods for a database on the network; see [Database].
// [Fetch] caches typed values in either.
//
// # Serving
//
// Config.Memcache and Config.Weensy list the addresses to listen on; [DefaultConfig]
// returns those of "weensydb serve". [DB.Serve] and [DB.ServeWeensy] take a listener
// that the program has opened. Network clients and the program see the same data. Package
// httpserver adds the metrics and the web console.
//
// # Testing
//
// Config.InMemory opens a database with every feature in less than a millisecond, without
// touching the disk. In a bubble of package testing/synctest, TTLs, leases and delays follow
// the virtual time, and an idle day takes under a second. Open and close the database inside the
// bubble, and give it no network listener, because waiting for a socket stops virtual time.
//
// docs/go.md is a guide to both packages.
package weensydb
