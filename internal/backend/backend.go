package backend

import (
	"context"
	"iter"

	"weensydb/internal/backend/logpage"
	"weensydb/internal/backend/watch"
	"weensydb/internal/storage/store"
)

// A Backend is a database. It is safe for concurrent use, and only Watch, Position and ReadLog may block.
//
// Every result comes with a barrier: Result.Position or Query.Barrier. The front end must not
// reveal the result, even a miss or an error, before Stable has reached that barrier.
type Backend interface {
	// Execute runs req, and reports whether res has the result. Otherwise it completes t later,
	// exactly once, and the caller then calls t.Collect. If the collected status is one to try
	// Again, nothing has happened, and the caller executes req again or calls Abandon.
	//
	// The backend may call res.Room and res.Stream only before Execute returns. It may use req and
	// res until t is completed, or only req.Lock if it has set req.Lock.Waits. After Abandon the
	// caller may release the keys and values of req, and req.Tx. A backend that needs them longer
	// works on copies, and returns the result through Ticket.Deliver.
	Execute(req *store.Request, res *store.Result, t *Ticket) (done bool)

	// Query answers q, and reports whether it has. Otherwise it completes t later, exactly once,
	// and q belongs to it until then. A query never waits for another client.
	Query(q *Query, t *Ticket) (done bool)

	// Abandon asks to end a wait for a lock, a message or a key. t is still completed, possibly
	// later, and the result tells whether the request took effect first. Abandon may be repeated.
	// A wait for room in the log does not end early.
	Abandon(t *Ticket)

	// Snapshot starts a snapshot or a backup, and reports to t.
	Snapshot(t Transfer)

	// Watch follows the changes that r selects, once they are durable. The first Event confirms
	// the starting position, and a large one has stubs. The sequence ends with the error of ctx
	// or one of package watch.
	Watch(ctx context.Context, r watch.Request) iter.Seq2[watch.Event, error]

	// Position returns the position of the latest change, once that is durable. Its errors are
	// those of Watch.
	Position(ctx context.Context) (uint64, error)

	// ReadLog returns a page of the log's durable records, without those of moves. Its errors are those of
	// Watch, and errors.ErrUnsupported if the format of a cluster is too old.
	ReadLog(ctx context.Context, q logpage.Request) (logpage.Page, error)

	// Stable returns the highest barrier whose results may be revealed.
	Stable() uint64

	// WhenStable calls wake once, when Stable has reached barrier. It never does if the storage
	// fails first.
	WhenStable(barrier uint64, wake func())

	// Now returns the time from which a TTL counts: Unix milliseconds, or Origin.
	Now() int64

	// Prefetch is a hint that requests for keys will follow. It does not keep keys.
	Prefetch(keys [][]byte)
}

// A Stamper is a Backend that can accept the stamps of writes.
type Stamper interface {
	// OfferStamps returns the identity of the database and about the time of its stamp clock, without asking a
	// leader. The identity is 0 if the format of the cluster has no stamps.
	OfferStamps() (database uint64, now int64)
}

// A Transfer is a client's request for a snapshot.
type Transfer struct {
	WithBytes bool // the client wants a backup, not only a snapshot on the server's disk
	Unsized   bool // it accepts a backup whose size is announced as 0
	Receiver

	// Part, unless it is 0, asks a shard for its part of the backup with this ID. The shard announces
	// its turn to take a snapshot, and keeps it until the coordinator starts that, or Life ends.
	Part uint64
	Life context.Context
}

// A SnapshotMeter is a Backend that can tell a slow snapshot from one that is stuck.
type SnapshotMeter interface {
	// SnapshotProgress returns a number that changes while the work for a Transfer advances. It may block.
	SnapshotProgress(context.Context) uint64
}

// A Receiver takes a snapshot from a Backend, on any goroutine. The calls are Announce and, for a
// backup, any number of Put and then Done. Fail may replace any of them.
type Receiver interface {
	Announce(position uint64, size int64)

	// Put blocks until the piece has been taken. It returns false if the client has disconnected.
	Put(piece []byte) bool

	Done()

	// Fail ends the transfer with an error line of the text protocol.
	Fail(line string)
}
