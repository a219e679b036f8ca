package server

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sort"

	"weensydb/internal/backend"
	"weensydb/internal/backend/logpage"
	"weensydb/internal/backend/watch"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// Executor is a database that a program supplies to a Server. It is called from many
// sessions at once and never blocks.
type Executor interface {
	// Now is the time that requests take effect at, in Unix milliseconds. It
	// never goes back.
	Now() int64

	// Execute runs req and fills res, now or later. If it reports false, the
	// request waits for a condition: t is completed, once, when res is filled.
	// Until then req, what it points to, and res belong to the Executor; it may
	// ask res.Room only before Execute returns. If res.Status is then
	// one to try Again, nothing has happened: the session executes req again.
	// If it is a Coordination that Waits, nothing else is touched once Execute has
	// returned: res is told by Complete.
	Execute(req *store.Request, res *store.Result, t *Ticket) (now bool)

	// Abandon ends the wait of t, since its client has gone: when it returns, t
	// is completed, without an effect unless it was before. A wait for room in
	// the log goes on: it ends by itself, and what was sent is done.
	Abandon(t *Ticket)

	// Stable is the position up to which the log is on stable storage.
	Stable() uint64

	// WhenStable arranges that wake is called, once and soon, when Stable has
	// reached position; at once if it has.
	WhenStable(position uint64, wake func())

	// Scan visits the items of one of store.Buckets parts of the database, with
	// a lock held: visit must not block. It returns the position that they rest
	// on.
	Scan(bucket int, visit func(key []byte, it *store.Item, size int)) (position uint64)

	// Snapshot begins a snapshot of what there is now, and reports on t.
	Snapshot(t *Transfer)

	// Locks returns the locks that are held whose names begin with prefix, and the
	// position that this rests on.
	Locks(prefix string) (held []lock.Held, position uint64)

	// Prepared returns the transactions that are prepared, oldest first, and the position that
	// this rests on.
	Prepared() (all []store.Holding, position uint64)

	Stats() store.Stats
	ResetStats() // not called by a Server, whose "stats reset" keeps a baseline instead

	// SetMemory changes the bound on memory, in bytes.
	SetMemory(n int64)
}

// Ticket is how a request waits for a condition without a thread: whoever makes the condition
// true calls its method Complete, and the session goes on. Its field Cancel, a func(), ends the
// wait if that is possible; the Executor sets it before Execute returns. Its field Impatient says
// that the request must not wait for a key that a prepared transaction holds.
type Ticket = backend.Ticket

// NewTicket returns the ticket of a request that no session has made: wake is called
// when it is completed.
func NewTicket(wake func()) *Ticket { return backend.NewTicket(wake) }

// executorPage is the most locks in a page. It is large, because an Executor lists them all for each.
const executorPage = 8 * namesPerPage

// executorBackend makes an Executor a backend.Backend. What an Executor lacks is unsupported.
type executorBackend struct{ Executor }

func (e executorBackend) Execute(req *store.Request, res *store.Result, t *Ticket) bool {
	t.Restrict(req)
	return e.Executor.Execute(req, res, t)
}

func (e executorBackend) Query(q *backend.Query, _ *Ticket) bool {
	switch {
	case q.Kind == backend.Stats, q.Kind == backend.ItemStats:
		q.Stats = e.Stats()
	case q.Kind == backend.SetMemory:
		e.SetMemory(q.Memory)
	case q.Kind == backend.Prepared:
		q.Prepared, q.Barrier = e.Prepared()
	case q.Kind == backend.Locks:
		q.Locks, q.Barrier = e.Locks(q.Range.Prefix)
		q.Locks = q.Locks[sort.Search(len(q.Locks), func(i int) bool { return q.Locks[i].Name > q.Range.After }):]
		q.Locks = slices.Clone(q.Locks[:min(len(q.Locks), executorPage)])
	case q.Kind == backend.Scan && !q.Lengths:
		q.Barrier = e.Scan(q.Bucket, q.Collector())
	case q.Kind == backend.Clock:
		q.Err = watch.ErrNoLog
	default:
		q.Err = errors.ErrUnsupported
	}
	return true
}

func (e executorBackend) Snapshot(t backend.Transfer) { e.Executor.Snapshot(t.Receiver.(*Transfer)) }

func (executorBackend) Watch(context.Context, watch.Request) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) { yield(watch.Event{}, watch.ErrNoLog) }
}

func (executorBackend) ReadLog(context.Context, logpage.Request) (logpage.Page, error) {
	return logpage.Page{}, watch.ErrNoLog
}

func (executorBackend) Position(context.Context) (uint64, error) { return 0, watch.ErrNoLog }
func (executorBackend) Prefetch([][]byte)                        {}
