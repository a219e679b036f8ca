// Package recache defines the requests that client.Fetch makes. They correspond to the recache flags of
// memcached's meta commands.
package recache

import "time"

// An Op is the kind of a Request.
type Op uint8

const (
	// Claim reads the item. If it is missing, Claim creates an empty placeholder that expires after TTL.
	// The first Claim of an item that is missing, is marked stale or expires within Early wins it.
	Claim Op = iota
	// Store writes Value, Flags and TTL if the item still has the token CAS.
	Store
	// Reopen marks the item stale if it still has the token CAS, so that the next Claim wins it.
	// A TTL other than 0 replaces its expiry.
	Reopen
)

// String returns the name of the operation in errors and hooks.
func (op Op) String() string { return [...]string{"Fetch", "FetchStore", "FetchReopen"}[op] }

// A Request is one step of a Fetch.
type Request struct {
	Op         Op
	Key        string
	TTL, Early time.Duration
	CAS        uint64
	Value      []byte
	Flags      uint32
}

// A Reply is the result of a Claim.
type Reply struct {
	Value []byte
	Flags uint32
	CAS   uint64
	TTL   time.Duration // remaining; negative if the item never expires
	Marks
}

// Marks are the flags W, Z and X of a meta reply.
type Marks struct {
	Won   bool // this caller must load the value
	Lost  bool // another caller has won
	Stale bool // the item is marked stale
}
