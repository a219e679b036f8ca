package weensydb

import (
	"math"
	"sync"
	"time"

	"weensydb/internal/keyqueue"
	"weensydb/server"
	"weensydb/stable"
	"weensydb/store"
)

// engine is what sessions and the methods of a DB hand their requests to: the
// Table, the clock and the budgets.
type engine struct {
	table     *store.Table
	log       *stable.Log  // nil in a cache
	snapshots *snapshotter // nil in a cache
	now       func() time.Time
	arena     *store.Arena    // of the items
	buffers   *server.Buffers // of the connections

	maxItemSize int64
	keys        *keyqueue.Queues // of requests for held keys
	keeper      *keeper          // nil in a cache
	elapsed     func() int64     // ms, by the clock of locks
	patience    time.Duration    // for a key that a prepared transaction holds
	syncsSeldom bool             // a reply does not mean that the log is synced
}

// Now reads the wall clock, but goes back only when wallClock resets the Table.
func (e *engine) Now() int64 { return e.table.Clock(e.now().UnixMilli()) }

// timeOf returns when req happens at the earliest. To read the clock for each request of a
// pipeline would be a twentieth of all work.
func (e *engine) timeOf(req *store.Request) int64 {
	if req.Now != 0 {
		return req.Now
	}
	return e.Now()
}

// Execute runs req at once, unless it has to wait for a lock or a message; or the log or
// a snapshot has no room for the moment: then t waits, and the session tries again.
// Without a ticket it is for the caller to wait and to try again.
func (e *engine) Execute(req *store.Request, res *store.Result, t *server.Ticket) bool {
	now := true
	switch {
	case req.Op == store.Coordinate && e.keeper != nil:
		now = e.coordinate(req, res, t)
	case req.Op == store.Transact && req.GiveUp == 0 && e.keys.Defers(req.Tx):
		res.Status, res.Position, res.Holder = store.Held, 0, nil
	case req.Op == store.Transact, req.Op == store.Commit, req.Op == store.Abort:
		now = e.transact(req, res, t)
	default:
		e.table.Execute(req, e.timeOf(req), res)
	}
	if req.GiveUp != 0 && !res.Status.Again() {
		e.keys.Done(req)
	}
	if !now {
		return false
	}
	if !res.Status.Again() || t == nil {
		return true
	}
	if res.Status == store.Held && t.Impatient {
		res.Status, res.Holder = store.TimedOut, nil
		return true
	}
	t.Cancel = nil
	e.whenAgain(req, res, &t.Cancel, t.Complete)
	return false
}

// whenAgain calls wake when a request may be tried again that has not happened. If the wait can
// be ended, which also calls wake, it sets cancel.
func (e *engine) whenAgain(req *store.Request, res *store.Result, cancel *func(), wake func()) {
	switch res.Status {
	case store.Held:
		e.whenReleased(req, res, cancel, wake)
	case store.SnapshotBusy:
		e.snapshots.whenRoom(wake)
	default:
		e.log.WhenRoom(res.RecordSize, res.Inserts, wake)
	}
}

// Abandon ends a wait for a lock, a message or a key. One for the log ends by itself.
func (e *engine) Abandon(t *server.Ticket) {
	if t.Cancel != nil {
		t.Cancel()
	}
}

// Stable is what the log has reached. Without a log no reply has to wait.
func (e *engine) Stable() uint64 {
	if e.log == nil {
		return math.MaxUint64
	}
	return e.log.Stable()
}

// WhenStable calls wake when the log has reached position. It never does if the
// log fails before.
func (e *engine) WhenStable(position uint64, wake func()) {
	if e.log == nil {
		wake()
		return
	}
	e.log.WhenStable(position, wake)
}

func (e *engine) Scan(bucket int, visit func(key []byte, it *store.Item, size int)) (position uint64) {
	return e.table.Scan(bucket, e.Now(), visit)
}

// Next moves a Cursor on.
func (e *engine) Next(c *store.Cursor) bool { return e.table.Next(c, e.Now()) }

// Stats tells of the Table; its limit is the whole memory.
func (e *engine) Stats() store.Stats {
	s := e.table.Stats()
	s.Limit = e.arena.Limit() + e.buffers.Limit()
	return s
}

func (e *engine) ResetStats() { e.table.ResetStats() }

// SetMemory changes the bound on items and buffers together.
func (e *engine) SetMemory(n int64) {
	items, buffers := split(n, e.maxItemSize)
	e.arena.SetLimit(items)
	e.buffers.SetLimit(buffers)
}

// maxBuffers bounds the part of the memory that is for connections' buffers,
// unless a single large item needs more.
const maxBuffers = 512 << 20

// split divides the memory. The buffers have a part of their own, so that a full
// database can still be read, and greedy clients cannot push items out. It has
// room for one item of the largest kind on its way in and out: while a buffer
// grows there are two, and sizes are powers of two.
func split(memory, maxItemSize int64) (items, buffers int64) {
	buffers = max(min(memory/8, maxBuffers), min(4*maxItemSize, memory/2))
	return memory - buffers, buffers
}

// sweeper reclaims the memory of items that have expired.
type sweeper struct {
	engine *engine
	once   sync.Once
	quit   chan struct{}
	done   chan struct{}
}

// How fast the sweeper is. A round takes 10 s, or 10 s for each million items, and at most
// some hundredths of a processor. It works for so short a time at once that a request that
// comes meanwhile, and there is but one thread, hardly notices.
const (
	sweepPause   = 100 * time.Millisecond
	sweepBuckets = store.Buckets / 100
	sweepItems   = 500 // 50 µs, if none of them is in the processor's cache

	trimPause = 100 * time.Millisecond
	trimSlack = 8 << 20 // bytes that are not given back to the system
)

// pauseAfter returns how long the sweeper pauses when it has seen so many items, of which
// some were dead.
func pauseAfter(seen, dead int) time.Duration {
	switch {
	case seen < sweepItems:
		return sweepPause
	case dead > seen/4: // it is worth some time: more become dead than a round finds
		return time.Millisecond
	}
	return 5 * time.Millisecond
}

func newSweeper(e *engine) *sweeper {
	return &sweeper{engine: e, quit: make(chan struct{}), done: make(chan struct{})}
}

func (s *sweeper) run() {
	defer close(s.done)
	sweep, trim := time.NewTimer(sweepPause), time.NewTicker(trimPause)
	defer sweep.Stop()
	defer trim.Stop()
	for {
		select {
		case <-sweep.C:
			sweep.Reset(pauseAfter(s.engine.table.Sweep(s.engine.Now(), sweepBuckets, sweepItems)))
		case <-trim.C:
			s.engine.arena.Trim(trimSlack)
		case <-s.engine.arena.Low():
			s.engine.arena.Provide()
		case <-s.quit:
			return
		}
	}
}

func (s *sweeper) stop() {
	s.once.Do(func() { close(s.quit) })
	<-s.done
}
