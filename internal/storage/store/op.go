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
