package backend

import (
	"bytes"
	"errors"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/ssd"
	"weensydb/internal/storage/store"
)

// A Query is a call other than a request: one page of a listing, statistics, or a setting.
// Its fields travel between nodes by name, so none may be renamed or moved into an embedded struct.
type Query struct {
	Kind Kind

	Range      lock.Range
	MaxWaiters int  // to list for each lock
	Bucket     int  // below store.Buckets
	Lengths    bool // Entry.Size is the length of the value, not the memory of the item
	Cursor     store.Cursor
	Memory     int64
	Tour       Tour
	Key        []byte

	// Allowance, unless it is 0, limits the AnswerBytes. A larger answer is dropped: Err is then
	// ErrAllowance, Need has its size, and the Query can be repeated as it is.
	Allowance, Need int

	// Settled is set in a Page once the shards have applied the transactions that were acknowledged before the listing.
	Settled bool

	// Slots is set in the query for one shard. For a Scan or a Page, it is the slot.Set.Digest that the shard must have.
	Slots uint64

	// Err is errs.ErrNoLog for what a cache lacks, and errors.ErrUnsupported if the backend cannot
	// answer this Kind. The other fields of the answer are then unset.
	Err     error
	Barrier uint64

	Stats        store.Stats
	SSD          *ssd.Stats // or nil
	OldestAccess int64      // of the next items to be evicted, in Unix ms; 0 if unknown

	Database uint64 // the identity of the database
	Process  uint64 // tells a single node from one on a copy of its directory; in a cluster 0, or for Clock that of shard 0's leader

	// Order identifies the order in which a Scan sees the items. It fails with
	// ErrOtherOrder if it is set and is not that of the backend.
	Order uint64

	// Clock is in Unix ms. Unless a clock goes back, no record with an earlier time follows a later Position.
	Clock       int64
	RetainedLog int64 // bytes

	Locks     []lock.Held
	Waiters   [][]lock.Queued // for each of Locks, if MaxWaiters is set
	Mailboxes []lock.Mailbox
	Prepared  []store.Holding
	More      bool // false if there was no further UnorderedPage
	Record    []byte

	Entries  []Entry
	Examined int // items, with or without the prefix; for a Cursor, an estimate
	keys     []byte
}

// Question returns the copy of q that is passed to another node or shard. It lacks the Tour, which no leader reads,
// and any earlier answer. All other fields are kept, so a new argument needs no code here.
func (q Query) Question() Query {
	q.DropAnswer()
	q.Tour, q.Need, q.Err, q.Barrier = Tour{}, 0, nil, 0
	q.Stats, q.SSD, q.OldestAccess, q.More, q.Examined = store.Stats{}, nil, 0, false, 0
	q.Database, q.Process, q.Clock, q.RetainedLog = 0, 0, 0, 0
	return q
}

// FromGateway reports whether a gateway has made q for one shard.
func (q *Query) FromGateway() bool { return q.Slots != 0 }

// The errors of a Query in a cluster with shards.
var (
	ErrMoved = errors.New("slots have moved during the listing")

	// ErrSharded is a shard's answer if it does not serve Query.Slots. Front ends never get it.
	ErrSharded = errors.New("the shard does not serve these slots")

	// ErrUnsettled is its answer to a Page that is not Settled, if it has prepared transactions. Nor do they get that.
	ErrUnsettled = errors.New("the shard may lack an acknowledged transaction")
)

// ErrNotRecorded is wrapped by the error of a RecordBackup, whose text gives the reason.
var ErrNotRecorded = errors.New("cannot store the time of the backup")

// A Tour is the way of a Scan through the shards. It stays zero without shards.
type Tour struct {
	Moved  uint64 // identifies the owners of the slots
	Done   int    // shards that were listed
	Shards int    // in all; part of the answer
}

// Next is called at the end of a shard, and reports whether another follows. The listing then
// continues with Bucket and Order at 0.
func (t *Tour) Next() bool {
	if t.Done+1 >= t.Shards {
		return false
	}
	t.Done++
	return true
}

// An Entry describes an item without its value.
type Entry struct {
	Key  []byte
	Item store.Item
	Size int
}

// Collector empties the answer to a Scan, but keeps its memory. It returns the function that adds
// an item of the bucket.
func (q *Query) Collector() func(key []byte, it *store.Item, size int) {
	q.Entries, q.Examined, q.keys = q.Entries[:0], 0, q.keys[:0]
	prefix := []byte(q.Range.Prefix)
	return func(key []byte, it *store.Item, size int) {
		if q.Examined++; bytes.HasPrefix(key, prefix) {
			q.keys = append(q.keys, key...)
			q.Entries = append(q.Entries, Entry{q.keys[len(q.keys)-len(key):], *it, size})
		}
	}
}
