// Package direct is the interface between a server.Server and calls that have no session, which
// are those of the RPC API. They pass the same access rules, appear in the same statistics, and
// are drained by the same shutdown.
package direct

import (
	"context"
	"io"
	"iter"
	"time"

	"weensydb/internal/admission"
	"weensydb/internal/auth"
	"weensydb/internal/watch"
	"weensydb/lock"
	"weensydb/store"
	"weensydb/wire"
)

// FromDB returns the Host of a *weensydb.DB. The root package sets it, which keeps these types out
// of the public API.
var FromDB func(db io.Closer) Host

// A Host is one Server: that of a single node, or of one term of a leader. It is safe for
// concurrent use.
type Host interface {
	Reporter

	Limits() Limits

	// Enter returns false if the Server is stopping. Otherwise the caller may use Engine, Submit
	// and WhenStable until it calls Leave, for which a shutdown waits.
	Enter() bool
	Leave()

	// Stopping is closed when waits should be given up, and CutOff when results may never be stable.
	Stopping() <-chan struct{}
	CutOff() <-chan struct{}

	// Permits applies the rule of op to its keys, locks, mailboxes or prefix, and counts a denial.
	// g is ignored if the Server has no users.
	Permits(g *auth.Grant, op wire.Op, names ...[]byte) bool

	Engine() Engine

	// Watch follows changes, and counts the watcher in the statistics.
	Watch(ctx context.Context, r watch.Request) iter.Seq2[watch.Event, error]

	// Submit executes req as server.Executor does. It returns nil if res has the result.
	Submit(req *store.Request, res *store.Result) *Pending

	// WhenStable returns a channel that is closed when barrier is stable, or nil if it is already.
	WhenStable(barrier uint64) <-chan struct{}

	// Observe adds a call to the statistics, the hot keys and the slow log.
	Observe(o *Observation)
}

// Limits are the settings of a Server that concern calls.
type Limits struct {
	Cache, DisableDump           bool
	MaxItemSize                  int
	RequestTimeout, WriteTimeout time.Duration
	Gate                         *admission.Gate
}

// Engine is what calls need from an *engine.Engine beyond executing requests. The positions that
// these methods return, except for Position, are barriers.
type Engine interface {
	Now() int64
	Next(c *store.Cursor) bool
	Order() uint64
	LocksIn(r lock.Range) ([]lock.Held, uint64)
	LockQueue(name string, n int) []lock.Queued
	MailboxesIn(r lock.Range) ([]lock.Mailbox, uint64)
	Prepared() ([]store.Holding, uint64)
	Stats() store.Stats
	Identity() (database, process uint64)
	Position(ctx context.Context) (uint64, error)
}

// Pending is a request that waits.
type Pending struct {
	Done        <-chan struct{} // closed when the result is there
	Abandonable bool            // it does not wait for the disk
	Abandon     func()          // ends a wait for a lock, a message or a key
}

// An Observation describes a finished call.
type Observation struct {
	Op                wire.Op
	Key               []byte // its first name, or nil
	Arrived, Executed time.Time
	Remote, User      string
}
