// Package counters defines the plain numbers that a database reports about itself. It lets
// internal/metrics export them without the database linking a metrics library.
package counters

import (
	"io"
	"time"

	"weensydb/store"
)

// FromDB reads the counters of a *weensydb.DB, also after it has been closed. The root
// package sets it, which keeps these types out of the public API.
var FromDB func(db io.Closer) *DB

// DB holds all counters of a database. None is affected by "stats reset".
type DB struct {
	Table  store.Stats
	Server Server
	Log    *Log  // nil in a cache
	Now    int64 // the database's clock, in Unix ms
}

// Server holds the counters of the network server.
type Server struct {
	Commands map[string]uint64       // by name
	Latency  map[string]Distribution // by kind of request
	Shed     map[string]uint64       // clients that were refused or interrupted, by reason

	SlowRequests, TooLarge, NoMemory        uint64
	Connections, MaxConnections             int64
	Accepted, BytesRead, BytesWritten       uint64
	BufferBytes, BufferLimit, BufferWaiters int64

	Watchers     int64
	SlowWatchers uint64

	Logins, LoginFailures, Denied, HandshakeErrors uint64
}

// Log holds the counters of the write-ahead log and its snapshots.
type Log struct {
	Position      uint64 // of the newest record
	Written       uint64 // bytes
	SinceSnapshot int64  // bytes
	Syncs         Distribution
	Full, Failed  bool

	Snapshots, SnapshotFailures uint64
	SnapshotBytes               int64         // of the newest snapshot
	SnapshotTook                time.Duration // of the newest snapshot of this process
	SnapshotFailed              bool          // the last attempt failed
}
