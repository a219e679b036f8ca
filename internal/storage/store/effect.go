package store

import (
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/recordkind"
)

// Kind says what an Effect does.
type Kind uint8

// The kinds of effects. Those of package lock are kinds too, and internal/storage/recordkind describes all of them.
const (
	Put        Kind = iota + 1 // the item is now this
	Remove                     // the item is gone
	FlushAt                    // a flush will happen at Item.Expiry; 0: none will
	FlushIt                    // everything before this position is dead
	Promise                    // what follows in the record is for the commit of the transaction Key; the value is its digest
	Hold                       // in such a record: the key stays as it is, and is held
	Committed                  // the transaction Key has happened
	Aborted                    // the transaction Key never will
	ClockReset                 // the clock goes back from Item.Expiry to the time of the record; what had expired is gone
	Annotate                   // the annotation Key of a Shard has this value, or is removed if that is empty
	Silent                     // what follows in the record moves items between shards, and causes no events
	Retime                     // the item Key now expires at Item.Expiry, and keeps its value and CAS token
	Note                       // the value is the result of the stamped write of this record; see once.go

	removedMessage = Kind(lock.Removed)
)

// Effect is one change, complete: it says what is true after it, not what
// changed. The log keeps effects, and applying them in the order of their
// positions gives the state again. Only a Retime depends on the item before it.
type Effect struct {
	Kind Kind
	Key  []byte
	Item Item

	// FreshCAS says that the item's CAS token is the position of this effect,
	// whatever Item.CAS says.
	FreshCAS bool

	Lock *lock.Effect // what it does to a lock or a mailbox, and nothing else

	arena    *Arena   // where the blobs of parts are
	parts    [2]piece // the value
	insert   bool     // the item was absent: it takes the next ID
	chain    int      // which of its stripe's chains has been prepared for it
	same     bool     // the value is the one that the item has
	asRetime bool     // it is a Put that is logged as a Retime; see retime.go
	extends  bool     // it is a parsed Retime that is known to extend the life of its item

	spareCAS bool // the item gets a CAS field although its token is the position; see casfield.go
}

// asPut returns the effect that recreates the item v when it is applied at the item's position.
func (v *view) asPut(a *Arena) Effect {
	return Effect{
		Kind: Put, Key: v.key, Item: v.Item, arena: a, parts: [2]piece{v.value},
		FreshCAS: v.CAS == v.position, spareCAS: *a.marks(v.loc)&ownCAS != 0,
	}
}

// ValueLen returns the length of the value, in bytes.
func (e *Effect) ValueLen() int { return e.parts[0].len() + e.parts[1].len() }

// AppendValue appends the value to dst. It may be called only until Append of
// the Log returns.
func (e *Effect) AppendValue(dst []byte) []byte {
	for _, p := range e.parts {
		dst = e.arena.append(dst, p)
	}
	return dst
}

// changesItem reports whether e changes one item.
func (e *Effect) changesItem() bool { return recordkind.Table[e.Kind].Subject == recordkind.OneItem }

// keepsStub reports whether the value is one that stays on the SSD.
func (e *Effect) keepsStub() bool { return e.parts[0].blob.onSSD && e.parts[1].len() == 0 }

// storedLen returns how many bytes of memory the value takes.
func (e *Effect) storedLen() int {
	if e.keepsStub() {
		return stubSize
	}
	return e.ValueLen()
}

// ownCAS reports whether the CAS token has to be kept beside the position.
func (e *Effect) ownCAS() bool { return !e.FreshCAS }

// hasCASField reports whether the item has a field for its CAS token in memory.
func (e *Effect) hasCASField() bool { return !e.FreshCAS || e.spareCAS }

// headSize returns how many bytes precede the value of the item in memory.
func (e *Effect) headSize() int { return headSize(&e.Item, e.hasCASField(), len(e.Key), e.storedLen()) }

// A Log numbers what happens and, if it is a real one, keeps it. It is called
// under locks and does not block.
type Log interface {
	// Reserve takes room for one record of at most size bytes, and for inserts
	// calls of NextID. A status other than OK is the answer to the request:
	// nothing was taken.
	Reserve(size, inserts int) (Reservation, Status)

	// Pledge takes room for a record of at most size bytes that may be written much later.
	Pledge(size int) (Reservation, Status)

	// Redeem makes a pledge a reservation for one record. It always succeeds.
	Redeem(Reservation)

	// Release gives back a reservation that is not needed.
	Release(Reservation)

	// NextID numbers an item, and returns what is left of the reservation.
	NextID(Reservation) (uint64, Reservation)

	// Append copies the record to the room that was reserved for it.
	Append(Reservation, *Record) (position uint64)
}

// A Reservation is the room for one record. Its fields are for the Log; it is
// used up by one Append or one Release.
type Reservation struct {
	Bytes int64
	IDs   uint64
}

// Counter is the Log of a database that keeps nothing: it numbers only. The
// append lock of the Table guards it.
type Counter struct{ position, id uint64 }

// NewCounter counts on from base. A random base makes it unlikely that a CAS
// token from before a restart matches an item from after it.
func NewCounter(base uint64) *Counter { return &Counter{position: base} }

// Reserve always succeeds.
func (c *Counter) Reserve(int, int) (Reservation, Status) { return Reservation{}, OK }

// Pledge always succeeds.
func (c *Counter) Pledge(int) (Reservation, Status) { return Reservation{}, OK }

// Redeem does nothing.
func (c *Counter) Redeem(Reservation) {}

// Release does nothing.
func (c *Counter) Release(Reservation) {}

// NextID counts items.
func (c *Counter) NextID(r Reservation) (uint64, Reservation) {
	c.id++
	return c.id, r
}

// Append counts records.
func (c *Counter) Append(Reservation, *Record) uint64 {
	c.position++
	return c.position
}
