package store

// Op is an operation of a Table.
type Op uint8

// The numbers are sent between the nodes of a cluster, so they never change, and their order means nothing.
const (
	Get        Op = 0  // read; Touch, Vivify and Recache may make it write
	Peek       Op = 1  // read without counting as an access
	Set        Op = 2  // store, whether or not the item exists
	Add        Op = 3  // store if absent
	Replace    Op = 4  // store if present
	Append     Op = 5  // put Value after the present one
	Prepend    Op = 6  // put Value before the present one
	CompareSet Op = 7  // store if the present value equals Old
	Delete     Op = 8  // remove, or mark stale, or drop the value
	Incr       Op = 9  // add Delta to a decimal value, wrapping at 2^64
	Decr       Op = 10 // subtract Delta from a decimal value, stopping at 0
	Touch      Op = 11 // set the expiry
	Exchange   Op = 12 // swap the values and client flags of Key and Key2
	Flush      Op = 13 // remove all items, now or at Expiry
	Transact   Op = 14 // execute the requests of Tx atomically
	Coordinate Op = 15 // execute Lock, a request on locks or mailboxes
	Commit     Op = 16 // commit the prepared transaction named Key
	Abort      Op = 17 // abort the prepared transaction named Key
	Advance    Op = 18 // use up some of the positions up to NewCAS; Number is the latest position
	Evict      Op = 19 // remove, if the Table's Eviction covers the item: a set of it was rejected
)

// A Scope says what an operation applies to.
type Scope uint8

const (
	ScopeUndefined   Scope = iota // the operation has no row, and is rejected
	ScopeOneItem                  // the item of Request.Key
	ScopeTwoItems                 // the items of Request.Key and Request.Key2
	ScopeLocks                    // locks and mailboxes
	ScopeTransaction              // whatever the steps of Request.Tx apply to
	ScopeDatabase                 // the whole database; with shards, the coordinator executes it
)

// Properties describes an operation. Code that treats a class of operations alike reads them, and never compares
// the numbers: a new operation always gets the highest one.
type Properties struct {
	Scope Scope

	ReadOnly   bool // it changes nothing unless an option says so, and a miss does not fail a transaction
	ReadsValue bool // it needs the bytes of a large value, which a cache may have to read from its SSD
	Stores     bool // the statistics count it as a set
	Arithmetic bool // it updates a counter, and formats the new value in a buffer that the next request reuses
}

var properties = [256]Properties{
	Get:        {Scope: ScopeOneItem, ReadOnly: true, ReadsValue: true},
	Peek:       {Scope: ScopeOneItem, ReadOnly: true},
	Set:        {Scope: ScopeOneItem, Stores: true},
	Add:        {Scope: ScopeOneItem, Stores: true},
	Replace:    {Scope: ScopeOneItem, Stores: true},
	Append:     {Scope: ScopeOneItem, Stores: true, ReadsValue: true},
	Prepend:    {Scope: ScopeOneItem, Stores: true, ReadsValue: true},
	CompareSet: {Scope: ScopeOneItem, Stores: true, ReadsValue: true},
	Delete:     {Scope: ScopeOneItem},
	Incr:       {Scope: ScopeOneItem, Arithmetic: true},
	Decr:       {Scope: ScopeOneItem, Arithmetic: true},
	Touch:      {Scope: ScopeOneItem},
	Exchange:   {Scope: ScopeTwoItems, ReadsValue: true},
	Flush:      {Scope: ScopeDatabase},
	Transact:   {Scope: ScopeTransaction},
	Coordinate: {Scope: ScopeLocks},
	Commit:     {Scope: ScopeDatabase},
	Abort:      {Scope: ScopeDatabase},
	Advance:    {Scope: ScopeDatabase},
	Evict:      {Scope: ScopeOneItem},
}

// Properties returns the row of op. The caller must not modify them.
func (op Op) Properties() *Properties { return &properties[op] }

// Defined reports whether op has a row.
func (op Op) Defined() bool { return op.Properties().Scope != ScopeUndefined }

// OnItems reports whether op is on one or two items. Those may be steps of a transaction.
func (op Op) OnItems() bool { return op.OnOneItem() || op.Properties().Scope == ScopeTwoItems }

// OnOneItem reports whether op is on a single item. Only those may follow another request
// in a window.
func (op Op) OnOneItem() bool { return op.Properties().Scope == ScopeOneItem }
