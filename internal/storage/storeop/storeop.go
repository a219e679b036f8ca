// Package storeop has the properties of each store.Op. Code that treats a class of operations alike
// reads them here, and never compares the numbers: a new operation always gets the highest one.
//
// The table is outside package store so that the layers above can read it without an exported name.
package storeop

// UnreadFlags are the flags of the empty item that a Get with Vivify wins if the SSD has not delivered
// the value in time. The stored item is not a placeholder, and must outlast a load that fails.
const UnreadFlags = 1 << 28

// A Scope says what an operation applies to.
type Scope uint8

const (
	Undefined   Scope = iota // the operation has no row, and is rejected
	OneItem                  // the item of Request.Key
	TwoItems                 // the items of Request.Key and Request.Key2
	Locks                    // locks and mailboxes
	Transaction              // whatever the steps of Request.Tx apply to
	Database                 // the whole database; with shards, the coordinator executes it
)

// Properties describes an operation.
type Properties struct {
	Name  string // of its constant in package store
	Scope Scope

	ReadOnly   bool // it changes nothing unless an option says so, and a miss does not fail a transaction
	ReadsValue bool // it needs the bytes of a large value, which a cache may have to read from its SSD
	Stores     bool // the statistics count it as a set
	Arithmetic bool // it updates a counter, and formats the new value in a buffer that the next request reuses
}

// table is indexed by store.Op.
var table = [256]Properties{
	0:  {Name: "Get", Scope: OneItem, ReadOnly: true, ReadsValue: true},
	1:  {Name: "Peek", Scope: OneItem, ReadOnly: true},
	2:  {Name: "Set", Scope: OneItem, Stores: true},
	3:  {Name: "Add", Scope: OneItem, Stores: true},
	4:  {Name: "Replace", Scope: OneItem, Stores: true},
	5:  {Name: "Append", Scope: OneItem, Stores: true, ReadsValue: true},
	6:  {Name: "Prepend", Scope: OneItem, Stores: true, ReadsValue: true},
	7:  {Name: "CompareSet", Scope: OneItem, Stores: true, ReadsValue: true},
	8:  {Name: "Delete", Scope: OneItem},
	9:  {Name: "Incr", Scope: OneItem, Arithmetic: true},
	10: {Name: "Decr", Scope: OneItem, Arithmetic: true},
	11: {Name: "Touch", Scope: OneItem},
	12: {Name: "Exchange", Scope: TwoItems, ReadsValue: true},
	13: {Name: "Flush", Scope: Database},
	14: {Name: "Transact", Scope: Transaction},
	15: {Name: "Coordinate", Scope: Locks},
	16: {Name: "Commit", Scope: Database},
	17: {Name: "Abort", Scope: Database},
	18: {Name: "Advance", Scope: Database},
	19: {Name: "Evict", Scope: OneItem},
}

// Of returns the properties of a store.Op. The caller must not modify them.
func Of[Op ~uint8](op Op) *Properties { return &table[op] }

// Defined reports whether the operation has a row.
func (p *Properties) Defined() bool { return p.Scope != Undefined }

// OnItems reports whether the operation is on one or two items. Those may be steps of a transaction.
func (p *Properties) OnItems() bool { return p.Scope == OneItem || p.Scope == TwoItems }

// OnOneItem reports whether the operation is on a single item. Only those may follow another request
// in a window.
func (p *Properties) OnOneItem() bool { return p.Scope == OneItem }

// MaxSendBytes is the most that one message counts towards store.MaxTransaction. A transaction can therefore
// send any legal message, and still has 64 KiB for its other requests.
const MaxSendBytes = 8<<20 - 64<<10
