package store

import (
	"strings"

	"weensydb/internal/base/counter"
	"weensydb/internal/base/stamp"
	"weensydb/internal/storage/lock"
)

// Never is the Expiry of an item that does not expire, and Expired the earliest other one.
const Never, Expired int64 = 0, 1

// Request is one operation. Its slices are not kept. Times are Unix
// milliseconds.
type Request struct {
	Op    Op
	Key   []byte
	Key2  []byte // Exchange
	Value []byte
	Old   []byte // CompareSet
	Flags uint32
	Delta uint64 // Incr, Decr

	// Expiry is that of a stored or touched item; of Flush the time at which it
	// happens, if that is still to come.
	Expiry int64

	// HasCompare makes the operation fail with Exists unless the item's CAS
	// token is Compare. Set and Replace then need the item to be present.
	HasCompare bool
	Compare    uint64

	// HasNewCAS gives what is stored NewCAS instead of its position.
	// To append nothing to an item that has NewCAS changes nothing.
	HasNewCAS bool
	NewCAS    uint64

	// Touch lets Get, Delete with Stale, Incr and Decr set Expiry, too.
	Touch bool

	// Vivify lets Get, Append, Prepend, Incr and Decr create an absent item,
	// which expires at VivifyExpiry: empty and won for a Get, Value for Append
	// and Prepend, Initial for Incr and Decr.
	Vivify       bool
	VivifyExpiry int64
	Initial      uint64

	// MayWin lets a Get win the right to renew an item that is marked stale.
	MayWin bool

	// Recache lets a Get win the right to renew an item that expires before
	// RecacheAt; by the new Expiry if TouchFirst.
	Recache    bool
	RecacheAt  int64
	TouchFirst bool

	NoBump    bool // Get: not an access
	Uncounted bool // Get: neither a hit nor a miss in Stats. Coordinate: see Coordination. Transact: no quota applies
	NoValue   bool // Get: the value is not wanted
	Stale     bool // Delete: mark, do not remove. Set with HasCompare: a lower token stores, marked stale
	KeepTTL   bool // Set, Replace: Expiry applies only if the item is absent
	DropValue bool // Delete: keep the item, with no value, flags or expiry

	// KeepIfRefused makes a Set that fails with NoMemory leave the old item, which a Table that evicts
	// would otherwise remove. A transaction always leaves it.
	KeepIfRefused bool

	// Commit and Abort see the outcomes of Owner and those without one. With Admin they see all, and
	// the abort of an unknown name holds for everyone.
	Admin bool
	// Coordinated lets a Shard execute Commit and Abort. With HasCompare, the promise must have the position Compare.
	// It also exempts Coordinate from Access.Closed.
	Coordinated bool
	Owner       lock.Owner

	// GiveUp is when the request waits no longer for what a prepared transaction holds, in ms by
	// the clock of locks; 0: it has not waited yet. For whoever executes it again.
	GiveUp int64

	// Now is a time since the request has arrived, if its maker has looked at the clock anyway;
	// or 0. For whoever executes it.
	Now int64

	Elapsed int64 // ms, by the clock of locks: Commit and Abort

	// Permits, if set, makes Commit and Abort fail with Denied unless it accepts every key, lock
	// and mailbox of the transaction. It is called with locks held.
	Permits func(name []byte) bool

	// Stamp makes a write on items, a Flush, or a Transact without Name and Receipt take effect at most once. Its
	// session belongs to Owner. See once.go.
	Stamp stamp.Stamp

	Tx   *Transaction  // Transact
	Lock *Coordination // Coordinate
}

// Status says how an operation ended.
type Status uint8

// Statuses; what a command's reply calls them is for package server to say.
const (
	OK           Status = iota // done
	NotFound                   // the item is absent
	NotStored                  // a condition on presence failed, or the result would be too large
	Exists                     // the CAS token or the value differs
	NonNumeric                 // the value is no decimal number
	NoRoom                     // Room had none for the value; nothing changed
	NoMemory                   // nothing changed but evictions, also of what a set should have replaced
	NoDisk                     // the log has no room, and the disk has none for it; nothing changed
	LogBusy                    // the log has no room for the moment: nothing happened, execute it again when it has
	LogFailed                  // the log takes nothing any more; nothing changed
	SnapshotBusy               // a snapshot has no room for what would change: nothing happened, execute it again when it has
	Held                       // a prepared transaction holds a key: nothing happened, execute it again when that has ended; see Await
	TimedOut                   // for the caller of Await: it has waited in vain
	NameUsed                   // of a transaction to be prepared: another has, or had, its name
	TooMany                    // of a transaction to be prepared: there are too many, or they are too large together
	Decided                    // of a Commit or an Abort: the transaction has ended the other way, at the position Number
	Waits                      // of a Coordinate: its answer comes later
	Lost                       // of a Coordinate in a transaction: not held, or not lent, by the one who asks; nothing changed
	NoLog                      // locks and mailboxes need a log, and there is none
	TooLarge                   // of a transaction: it reads or changes more than MaxTransaction bytes; nothing changed
	Denied                     // see Request.Permits and lock.Request.Permits; nothing changed
	Reused                     // the ID of its Receipt belongs to another request; nothing changed
	Elsewhere                  // of a Shard: it does not serve the request, at least for now; nothing changed
	SSDRead                    // nothing happened: execute it again when the SSD has read Result.Needed
	SSDBusy                    // nothing happened: execute it again when the SSD accepts writes
	MailboxFull                // of a send in a transaction; nothing changed
	PreparedSend               // of a send in a transaction that is to be prepared; nothing changed
	Late                       // of a stamped write: its deadline does not suit the stamp clock, whose time is Number
	Withdrawn                  // of a stamped write: it was cancelled or overtaken; nothing changed
	ManyStamps                 // of a stamped write: the budget has no room for its note; this copy changed nothing
	Forgotten                  // of a resent write: its note may have been dropped; this copy changed nothing
)

// Again reports whether the request has not happened, but will if it is executed
// again a little later.
func (s Status) Again() bool {
	return s == LogBusy || s == SnapshotBusy || s == Held || s == SSDRead || s == SSDBusy
}

// failedCondition reports whether the data, rather than a lack of resources, has made a request fail.
func (s Status) failedCondition() bool {
	return s == NotFound || s == NotStored || s == Exists || s == NonNumeric || s == Lost
}

// Item is a copy of an item's fields.
type Item struct {
	Flags      uint32
	Expiry     int64 // Unix ms, or Never
	ID         uint64
	CAS        uint64
	Stale      bool // its value is known to be old
	Won        bool // a client has won the right to renew it
	Fetched    bool // it has been read; node-local, decides nothing
	LastAccess int64
}

// Outcome is what an operation found and left.
type Outcome struct {
	Status Status

	// Item is the state that the operation left, but for LastAccess and
	// Fetched, which are from before it.
	Item     Item
	ValueLen int
	Size     int // bytes of memory that the item occupies

	// Value is the value that a Get found, in memory from Room.
	Value []byte

	Before  int64  // the item's expiry before the operation
	Created bool   // Vivify created the item
	WonNow  bool   // this Get won the right to renew
	Number  uint64 // of Incr and Decr; of Commit and Abort the position; see also Transaction.MessageNumber
	ID2     uint64 // Exchange: the ID of Key2
}

// Result is the Outcome of a request, and what went with it. One Result serves a
// session for its life.
type Result struct {
	Outcome
	Now int64 // when it took effect

	// Position is the largest that the outcome rests on: a reply waits until
	// the log is stable up to it.
	Position uint64

	// Logged is the position of the request's own record, or 0 if it has changed nothing.
	Logged uint64

	// Room is asked, under the item's lock, for memory for the value that a Get
	// is about to return, for all values that a transaction is, or for a message that need
	// not be awaited. If it returns nil the request ends with NoRoom, and has not happened.
	// Without a Room the memory is allocated.
	Room func(n int) []byte

	// Stream, if set, is asked before Room about a value of n bytes that a Get could pin. If it
	// returns true, Room is not called, Value is nil, and a Get that succeeds fills Pinned.
	Stream func(n int) bool
	Pinned Pinned

	// Allowed, if set, is asked before a change is logged, under the locks that order the request.
	// If it returns false, the request ends with LogFailed, or a waiter with lock.Busy. For a waiter,
	// Coordination.Answer has what it would get.
	Allowed func() bool

	// Moved is how many bytes of values were looked at or written for it, whatever came of it.
	Moved int

	// RecordSize and Inserts are what the log should have had room for, if it
	// was busy.
	RecordSize, Inserts int

	// Holder is who holds the key, if the Status is Held.
	Holder *Prepared

	// Needed lists the values that the request needs, if the Status is SSDRead.
	Needed []SSDRef
	loans  []loan

	effects [2]Effect // room for what is decided, so that nothing is allocated
	n       int
	record  Record
	view    view
	loc     location // where the item is
	digits  [counter.MaxLen + 20]byte

	exceeded accountCharge // see overQuota
	note     *pendingNote  // while a stamped write is executed
}

func (r *Result) reset(now int64) {
	r.Outcome, r.Now, r.Position = Outcome{}, now, 0
	r.n, r.loc, r.Logged = 0, 0, 0
}

// fail makes it the result of a request that has not happened.
func (r *Result) fail(s Status) {
	r.reset(r.Now)
	r.Status = s
}

// roomFor returns memory for n bytes of values, or nil; see Room.
func (r *Result) roomFor(n int) []byte {
	if r.Room == nil {
		return make([]byte, 0, n)
	}
	return r.Room(n)
}

func (r *Result) allowed() bool { return r.Allowed == nil || r.Allowed() }

// held makes it the answer that p holds a key.
func (r *Result) held(p *Prepared) {
	r.reset(r.Now)
	r.Status, r.Position, r.Holder = Held, p.Position, p
	if strings.HasPrefix(p.Name, BriefPromise) {
		r.Status = Elsewhere
	}
}

// wait makes it the answer that a snapshot has no room.
func (r *Result) wait(newest, floor uint64) (short int) {
	r.reset(r.Now)
	r.Status, r.Position = SnapshotBusy, max(newest, floor)
	return 0
}
