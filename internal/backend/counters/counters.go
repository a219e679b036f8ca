// Package counters holds the statistics of a database: those of requests, which all front ends add
// to, and the plain numbers that internal/node/httpapi/metrics exports without the database linking Prometheus.
package counters

import (
	"time"

	"weensydb/internal/storage/quota"
	"weensydb/internal/storage/ssd"
	"weensydb/internal/storage/store"
)

// DB holds all counters of a database. None is affected by "stats reset".
type DB struct {
	Table  store.Stats
	Server Server
	Log    *Log       // nil in a cache
	SSD    *ssd.Stats // or nil
	Now    int64      // the database's clock, in Unix ms

	Quotas []quota.Usage // sorted by prefix

	Incidents store.Incidents // read after Table

	// Mailboxes is nil in a cache and until a MailboxSurvey is complete. It is also nil on a follower, whose Table
	// has neither the present time nor the leader's limits.
	Mailboxes *Mailboxes
}

// Server holds the counters of the network server.
type Server struct {
	Commands map[string]uint64       // by name
	Latency  map[string]Distribution // by kind of request
	Shed     map[string]uint64       // clients that were refused or interrupted, by reason

	SlowRequests, TooLarge, NoMemory        uint64
	DroppedWrites                           uint64
	Connections, MaxConnections             int64
	Accepted, BytesRead, BytesWritten       uint64
	BufferBytes, BufferLimit, BufferWaiters int64

	Watchers     int64
	SlowWatchers uint64

	Logins, LoginFailures, Denied, HandshakeErrors uint64

	Users []User // sorted by name
}

// User holds the load that one user has put on a node, through all listeners.
type User struct {
	Name                              string
	Connections                       int64
	Requests, BytesRead, BytesWritten uint64
	RefusedConnections                uint64 // by the limit for each user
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

	LastBackup int64 // when a backup was last verified, in Unix ms; 0 if never, and outside shard 0
}
