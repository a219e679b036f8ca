package weensydb

import (
	"context"
	"io"

	"weensydb/client"
	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/version"
	"weensydb/internal/node/assembly"
)

// Version is the version of WeensyDB.
const Version = version.Source

// A DB is an open database and its listeners, if it has any. It is safe for concurrent use.
//
// Every operation is atomic with respect to other goroutines and to network clients. It has no
// effect if ctx is already done. If ctx is done while an executed operation is waiting for the
// write-ahead log, the error matches both ErrUnknownOutcome and the context's error.
//
// A key has 1 to 250 bytes of any value. Values are copied in both directions. A failed operation
// returns an [*OpError].
type DB assembly.DB

// A Database has all the operations that a [*DB] and a network client share; see [client.Database].
type Database = client.Database

// A Cache has the operations on independent items, which a fleet of caches also has; see [client.Cache].
type Cache = client.Cache

// A Hook observes operations through its method Start, for tracing and metrics; see [client.Hook].
type Hook = client.Hook

// Stats is the result of [DB.Stats], with Items, Bytes, Limit, Hits, Misses and Evictions; see [client.Stats].
type Stats = client.Stats

func (db *DB) node() *assembly.DB { return (*assembly.DB)(db) }

// Open opens the database, and listens on the addresses in c.Weensy and c.Memcache, if any. It
// reports all errors in c together, and returns a [*ListenError] if it cannot listen on an address.
func Open(c Config) (*DB, error) {
	db, err := assembly.Open(config.Settings(c), nil)
	return (*DB)(db), err
}

// Close stops accepting connections, answers the requests already received and closes the
// connections. It then syncs all writes, in every durability mode, and frees the memory. If clients
// remain after Config.DrainTimeout, it disconnects them and returns context.DeadlineExceeded. If
// the write-ahead log has failed, it returns that error. Later calls return the same result.
// Operations in progress finish first, and new ones return ErrClosed. Before all that, Close waits up
// to a second if a [Fetch] is giving up its right to load in the background.
func (db *DB) Close() error {
	db.node().Releases().Close()
	return db.node().Close()
}

// Ping checks that the database is open and has not failed.
func (db *DB) Ping(ctx context.Context) (err error) {
	defer db.observe(ctx, "Ping").End(&err)
	switch {
	case ctx.Err() != nil:
		err = ctx.Err()
	case db.Err() != nil:
		err = ErrFailed
	case db.host().Stopped():
		err = ErrClosed
	default:
		return nil
	}
	return &OpError{Op: "Ping", Err: err}
}

// Stats returns the statistics of the database.
func (db *DB) Stats(ctx context.Context) (_ Stats, err error) {
	defer db.observe(ctx, "Stats").End(&err)
	q := &backend.Query{Kind: backend.Stats}
	if err := db.host().Read(ctx, q); err != nil {
		return Stats{}, &OpError{Op: "Stats", Err: err}
	}
	t := &q.Stats
	return Stats{Items: uint64(t.Items), Bytes: uint64(t.Live), Limit: uint64(t.Limit), Hits: t.GetHits, Misses: t.GetMisses, Evictions: t.Evictions}, nil
}

// Failed returns a channel that is closed when a write or fsync of the write-ahead log fails, or
// when another program removes or changes its files. The failure is permanent: unacknowledged
// operations have an unknown outcome, new ones are rejected, connections are closed, and the
// process should exit. An idle database checks its files once a minute. A cache has no log and never fails.
func (db *DB) Failed() <-chan struct{} { return db.node().Failed() }

// Err returns the error that made the database fail, or nil. See [DB.Failed].
func (db *DB) Err() error { return db.node().Err() }

// Snapshot writes a consistent snapshot to the data directory while the database keeps serving, so
// that the log can be truncated and the next Open is faster. Snapshots are also taken automatically
// as the log grows, and by Close. If ctx is done, the snapshot may still complete.
func (db *DB) Snapshot(ctx context.Context) error { return db.node().Local().TakeSnapshot(ctx) }

// Backup writes a consistent snapshot to w. [Restore] and "weensydb restore" create a data directory from the
// result. If the disk has no space for the snapshot, it is written only to w. In that case Backup
// fails if w blocks for several seconds while writes or another snapshot are waiting for it.
func (db *DB) Backup(ctx context.Context, w io.Writer) error { return db.node().Local().Backup(ctx, w) }

// MaxConns returns the effective connection limit: Config.MaxConns, or less if the process's file
// descriptor limit is too low.
func (db *DB) MaxConns() int { return db.node().ServerConfig().MaxConns }
