package store

import (
	"bytes"
	"hash/maphash"
	"math"
	"sync/atomic"

	"weensydb/lock"
	"weensydb/lockcheck"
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

// Table is the synchronised state of the database. All methods may be called
// from any goroutine.
type Table struct {
	log         Log
	arena       *Arena
	maxItemSize int
	evicting    bool
	seed        maphash.Seed
	hash        Hasher // nil: maphash with seed
	ssd         SSD    // or nil

	clock       atomic.Int64  // the latest time that anything happened; see clock.go
	floor       atomic.Uint64 // written under appendMu; see doc.go
	flushSet    atomic.Uint64 // the position of the record that has set flushDue
	flushDue    atomic.Int64  // when a delayed flush happens, or 0; written under appendMu
	policy      atomic.Uint32 // an Eviction
	evictions   atomic.Uint64
	youngGrowth atomic.Int64             // see youngShare
	smallStripe atomic.Int64             // bytes; see undersized
	refused     atomic.Uint64            // see Stats
	overShare   atomic.Uint64            // see Stats.RefusedResults
	hand        atomic.Uint32            // the stripe in which to make room next
	swept       atomic.Uint32            // the stripe to sweep next
	reclaimed   atomic.Int64             // when a full Table last found too few dead items
	interrupted atomic.Int64             // when a request last had to wait in the middle of its evictions
	snapshot    atomic.Pointer[snapshot] // the one that is being taken, or nil; written under appendMu

	observer atomic.Pointer[func(uint64, []Effect)] // see Observe
	access   atomic.Pointer[Access]                 // see Shard.Restrict

	stripes [stripeCount]stripe
	sparse  [stripeCount]atomic.Uint32 // which lists of each stripe have pages; see stripe.unlock

	indexes [stripeCount]atomic.Pointer[[]*page] // for Prefetch, which takes no locks

	snapshotMu lockcheck.Mutex // held while a snapshot is taken, before all other locks

	applyMu lockcheck.Mutex // held by Apply, so that a snapshot begins between two records

	locksMu  lockcheck.Mutex // guards locks, which is nil if there are none, ledger, restorer, notes and annotations; taken after the stripes
	locks    *lock.Table
	ledger   ledger       // of prepared transactions
	restorer lockRestorer // of a snapshot's locks, until Resume
	notes    []note       // likewise, about prepared transactions
	locksDue atomic.Int64 // when Proceed has to be called, by the clock of locks

	// inherited is how many pages of the padding of locks and messages did not fit at Restart, because an
	// earlier release has not counted it. They must not keep clients from emptying the database.
	inherited int

	annotations map[string][]byte // see Shard

	wall       atomic.Pointer[func() int64] // set by ResetClock
	lastExpiry atomic.Int64                 // the latest expiry time that has taken effect

	appendMu   lockcheck.Mutex // guards the rest, and the order of positions
	last       uint64          // the newest position
	loggedTime int64           // a time that recovery is known to reach
	given      uint64          // the newest that was given before the start, if that is later

	tracker func(key []byte) // see Shard.Track

	selection *selection // only during replayCurrent

	shortTouches atomic.Bool   // see retime.go
	lostTouches  atomic.Uint64 // replayed Retimes that found no item

	spill spillState

	quotaMu        lockcheck.Mutex          // held while the quotas change; taken before the stripes
	quotas         atomic.Pointer[quotaSet] // the newest, or nil; a stripe has the former ones until it is recounted
	lockQuotas     *quotaSet                // by which locks and mailboxes are counted; guarded by locksMu
	refusedByQuota atomic.Uint64            // not part of refused
	unprotected    atomic.Uint64            // the bits of a fraction of each quota; see shareProtection
}

// New returns an empty Table.
func New(o Options) *Table {
	t := &Table{log: o.Log, arena: o.Arena, maxItemSize: o.MaxItemSize, evicting: o.Evict, seed: maphash.MakeSeed(), hash: o.Hash}
	t.ssd, t.spill.minValue = o.SSD, max(o.SSDMinValue, MinSSDValue)
	t.annotations = map[string][]byte{}
	t.snapshotMu.SetRank(rankSnapshot)
	t.applyMu.SetRank(rankApply)
	t.quotaMu.SetRank(rankQuotas)
	t.locksMu.SetRank(rankLocks)
	t.appendMu.SetRank(rankAppend)
	t.locksDue.Store(math.MaxInt64)
	if o.Mailboxes != nil {
		t.locks, t.ledger = lock.New(*o.Mailboxes), newLedger()
	}
	for i := range t.stripes {
		t.stripes[i].number, t.stripes[i].log.ssd = i, o.SSD
		t.stripes[i].mu.SetRank(rankStripe + i)
	}
	return t
}

// Execute runs req at one instant and fills res. now is the caller's clock; the
// Table's own goes back only through ResetClock.
func (t *Table) Execute(req *Request, now int64, res *Result) {
	res.reset(t.advance(now))
	res.Moved = 0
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
		res.Now = t.clock.Load()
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
