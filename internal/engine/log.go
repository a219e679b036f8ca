package engine

import (
	"math"

	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// Log is what an Engine needs from the log of its Table. The write-ahead log of a
// single node implements it, and a replicated log can take its place. No method
// blocks, and all are safe for concurrent use.
type Log interface {
	// The Table reserves space and appends records, under its locks. A Log that also
	// implements store.TimeSaver keeps the time of the last expiry.
	store.Log

	// Barrier is called after a result has been computed, with the highest position
	// that the result reflects. It returns the number that Stable must reach before
	// the result is sent. A local log returns the position. A replicated log returns
	// its open round, because even a read has to prove that this node still leads.
	Barrier(position uint64) uint64

	// Stable returns the highest barrier whose results may be sent.
	Stable() uint64

	// WhenStable calls wake once, when Stable has reached barrier. It never does if
	// the log fails first.
	WhenStable(barrier uint64, wake func())

	// Lazy reports whether Stable can be ahead of what is durable. It never changes.
	// With a lazy log, results about locks, mailboxes and prepared transactions also
	// wait for WhenSynced.
	Lazy() bool

	// WhenSynced calls wake once, when everything up to barrier is durable.
	WhenSynced(barrier uint64, wake func())

	// WhenRoom calls wake once, when a Reserve that returned store.LogBusy may be retried.
	WhenRoom(size, inserts int, wake func())

	// Failed returns a channel that is closed when the log can make nothing stable
	// any more.
	Failed() <-chan struct{}

	// Identity tells this log from all others, whose positions mean something else. It is 0 in a cache.
	Identity() uint64

	// ReadFrom lets watches resume. Only the Reader that it returns may block.
	watch.History

	// Snapshot starts a snapshot or backup for a client, and reports to t.
	Snapshot(t backend.Transfer)
}

// cacheLog is the Log of a cache. It stores nothing, so no reply waits.
type cacheLog struct{ *store.Counter }

func (cacheLog) Barrier(position uint64) uint64   { return position }
func (cacheLog) Stable() uint64                   { return math.MaxUint64 }
func (cacheLog) WhenStable(_ uint64, wake func()) { wake() }
func (cacheLog) Identity() uint64                 { return 0 }
func (cacheLog) Lazy() bool                       { return false }
func (cacheLog) WhenSynced(_ uint64, wake func()) { wake() }
func (cacheLog) WhenRoom(_, _ int, wake func())   { wake() }
func (cacheLog) Failed() <-chan struct{}          { return nil }
func (cacheLog) Snapshot(t backend.Transfer)      { t.Fail(wire.ErrNoLog) }

func (cacheLog) ReadFrom(uint64) watch.Reader {
	return func(func(watch.Record) bool) error { return nil }
}
