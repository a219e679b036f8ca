package store

import (
	"bytes"
	"hash/maphash"
	"sync/atomic"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/storage/lock"
)

// stripeCount is fixed: it bounds how many requests can be under way at once. It
// does not depend on growth. A stripe has at least one page for its index and
// one for its items once it holds any.
const stripeCount = 128

// Options of a Table.
type Options struct {
	Log         Log
	Arena       *Arena // of the items and the index
	MaxItemSize int    // bytes of key and value together
	Evict       bool   // make room by removing items instead of refusing

	// Buffers, if set, lends memory to the ordered index when the items leave too little.
	Buffers Buffers

	// Mailboxes bounds each mailbox. There are none, and no locks, if it is nil.
	Mailboxes *lock.Options

	// Hash, if set, replaces the randomly seeded hash of keys, which makes the order of scans and
	// the use of memory repeatable. It is for tests: clients could make its keys collide.
	Hash Hasher

	// SSD, if set, takes values of at least SSDMinValue bytes instead of their eviction. It needs Evict.
	SSD         SSD
	SSDMinValue int
}

// A Hasher hashes the keys of a Table.
type Hasher interface{ Hash(key []byte) uint64 }

// Table is the in-memory state of the database. All methods may be called from any goroutine.
type Table struct {
	// These fields never change.
	log         Log
	arena       *Arena
	maxItemSize int
	seed        maphash.Seed
	hash        Hasher // If it is nil, keys are hashed by maphash with seed.
	ssd         SSD    // ssd is nil without an SSD.

	// Every request reads most of these, so they stay out of the cache line of appendMu.
	observer  atomic.Pointer[func(uint64, []Effect)] // Observe sets it.
	access    atomic.Pointer[Access]                 // Shard.Restrict sets it. If it is nil, all keys are served.
	touches   touchState
	selection *selection // selection is set only during ReplayCurrent.

	// These change only under appendMu.
	floor    atomic.Uint64            // floor is the position of the newest flush. Older items are dead.
	flushDue atomic.Int64             // flushDue is when the delayed flush happens, or 0.
	flushSet atomic.Uint64            // flushSet is the position of the record that has set flushDue.
	snapshot atomic.Pointer[snapshot] // snapshot is the snapshot in progress, or nil.

	// Each of these parts owns its fields, and says what guards them.
	clock   clock
	evictor evictor
	quotas  quotaManager
	locks   lockManager
	spill   spillState
	refused refusals
	undo    undoState
	order   order
	stripes [stripeCount]stripe

	sessions sessionTable

	// Each stripe publishes these, so that they can be read without its lock.
	sparse  [stripeCount]atomic.Uint32           // sparse has a bit for each level at which pages can be compacted.
	indexes [stripeCount]atomic.Pointer[[]*page] // Prefetch reads the pages of the index.

	swept     atomic.Uint32 // swept counts the swept chunks, and so selects the next one.
	reclaimed atomic.Int64  // reclaimed is when a full Table last found too few dead items.

	snapshotMu lockcheck.Mutex // snapshotMu is held while a snapshot is taken, before all other locks.
	applyMu    lockcheck.Mutex // Apply holds it, so that a snapshot begins between two records.

	// appendMu orders the records of the log, and guards the remaining fields.
	appendMu lockcheck.Mutex
	last     uint64 // last is the newest position.
	disorder disorder
	given    uint64           // No position from before the last Restart is higher.
	tracker  func(key []byte) // Shard.Track sets it.
}

// New returns an empty Table.
func New(o Options) *Table {
	t := &Table{log: o.Log, arena: o.Arena, maxItemSize: o.MaxItemSize, seed: maphash.MakeSeed(), hash: o.Hash}
	t.ssd, t.spill.minValue = o.SSD, max(o.SSDMinValue, MinSSDValue)
	if o.Evict {
		t.evictor.becomeEvictingCache()
	}
	t.quotas = quotaManager{arena: t.arena, evictor: &t.evictor, floor: &t.floor, recount: t.recount}
	t.quotas.mu.SetRank(rankQuotas)
	t.locks = lockManager{host: t, arena: t.arena, clock: &t.clock, refused: &t.refused, undo: &t.undo.Log}
	t.locks.init(o.Mailboxes)
	t.sessions.init(t.arena)
	t.order.init(t.arena, o.Buffers)
	t.snapshotMu.SetRank(rankSnapshot)
	t.applyMu.SetRank(rankApply)
	t.appendMu.SetRank(rankAppend)
	for i := range t.stripes {
		t.stripes[i].number, t.stripes[i].order, t.stripes[i].memory.ssd = i, &t.order, o.SSD
		t.stripes[i].mu.SetRank(rankStripe + i)
	}
	return t
}

// Execute runs req at one instant and fills res. now is the caller's clock; the
// Table's own goes back only through ResetClock.
func (t *Table) Execute(req *Request, now int64, res *Result) {
	res.reset(t.clock.advance(now))
	res.Moved = 0
	if req.Stamp.Session != 0 {
		t.executeOnce(req, res, t.execute)
	} else {
		t.execute(req, res)
	}
}

func (t *Table) execute(req *Request, res *Result) {
	if t.access.Load().refuses(req) {
		res.Status = Elsewhere
		return
	}
	switch req.Op {
	case Exchange:
		t.exchange(req, res)
	case Transact:
		t.transact(req, res)
	case Coordinate:
		t.coordinate(req, res)
	case Flush:
		t.flush(req, res)
	case Advance:
		t.useUp(req, res)
	case Commit, Abort:
		t.settle(req, res)
	default:
		t.executeOne(req, res)
	}
	if len(res.loans) > 0 {
		t.endLoans(res)
	}
}

// instant gives res the time at which it happens and returns the floor that is in
// force then. The stripes are locked: a request that waited for them while time
// went on does not happen at the time at which it came.
func (t *Table) instant(res *Result) (floor uint64) {
	for {
		floor = t.floor.Load()
		res.Now = t.clock.now()
		t.flushWhenDue(res.Now)
		if t.floor.Load() == floor {
			return floor
		}
	}
}

// place returns the stripe of a key and its tag in the index. They are different
// bits of one hash.
func (t *Table) place(key []byte) (stripe int, tag uint32) {
	var h uint64
	if t.hash == nil {
		h = maphash.Bytes(t.seed, key)
	} else {
		h = t.hash.Hash(bytes.Clone(key)) // a copy, so that keys do not escape to the heap
	}
	return int(h % stripeCount), uint32(h >> (64 - tagBits))
}
