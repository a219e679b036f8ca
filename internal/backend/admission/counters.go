package admission

import (
	"sync/atomic"

	"weensydb/internal/backend/counters"
)

// Counters are the statistics that all listeners of a node share. They only increase.
type Counters struct {
	BytesRead, BytesWritten atomic.Uint64 // before encryption

	Accepted atomic.Uint64 // connections
	Rejected atomic.Uint64 // connections and calls, by a limit other than MaxConnsPerUser
	Barred   atomic.Uint64 // by Limits.Allow
	Pauses   atomic.Uint64 // of a listener, after an error
	Paused   atomic.Uint64 // their total length, in microseconds
	Timeouts atomic.Uint64 // closed for idling, or for a request or a reply that took too long
	Replaced atomic.Uint64 // closed to make room for a new connection
	Delayed  atomic.Uint64 // periods in which a listener did not keep up; see Backlog

	UserRejected atomic.Uint64 // connections and calls, by Limits.MaxConnsPerUser

	BufferWaits atomic.Uint64
	Reclaimed   [len(ReclaimNames)]atomic.Uint64 // by Stall
	TooLarge    atomic.Uint64                    // writes that were refused for their size
	NoMemory    atomic.Uint64                    // writes that were discarded for lack of buffer memory
	Dropped     atomic.Uint64                    // writes that were refused in an overload, and quiet ones that were refused or lost

	QuietRefusals atomic.Uint64 // the part of Dropped that is quiet writes which were refused

	Logins, LoginFailures atomic.Uint64 // by password
	LoginTimeouts         atomic.Uint64
	Denied                atomic.Uint64 // requests beyond a user's rights
	HandshakeErrors       atomic.Uint64
}

// Totals returns the counters and gauges of g.
func (g *Gate) Totals() counters.Server {
	c := counters.Server{
		Shed: map[string]uint64{
			"connection_limit": g.Rejected.Load(), "user_limit": g.UserRejected.Load(), "not_allowed": g.Barred.Load(),
			"timeout": g.Timeouts.Load(), "silent": g.Replaced.Load(), "login_timeout": g.LoginTimeouts.Load(),
		},
		TooLarge: g.TooLarge.Load(), NoMemory: g.NoMemory.Load(), DroppedWrites: g.Dropped.Load(),
		Connections: g.Conns(), MaxConnections: int64(g.MaxConns()),
		Accepted: g.Accepted.Load(), BytesRead: g.BytesRead.Load(), BytesWritten: g.BytesWritten.Load(),
		BufferBytes: g.Budget.Used(), BufferLimit: g.Budget.Limit(), BufferWaiters: g.Budget.Waiters(),
		Logins: g.Logins.Load(), LoginFailures: g.LoginFailures.Load(),
		Denied: g.Denied.Load(), HandshakeErrors: g.HandshakeErrors.Load(),
		Users: g.userTotals(),
	}
	for reason := StallRequest; reason <= StallWait; reason++ {
		c.Shed[ReclaimNames[reason]] = g.Reclaimed[reason].Load()
	}
	return c
}
