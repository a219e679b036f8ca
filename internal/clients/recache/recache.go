// Package recache defines the requests that client.Fetch makes. They correspond to the recache flags of
// memcached's meta commands.
package recache

import (
	"context"
	"errors"
	"io"
	"time"

	"weensydb/internal/base/placeholder"
)

// An Op is the kind of a Step.
type Op uint8

const (
	// Peek reads the item and its marks. It creates nothing, but may win an item that is marked stale, as any read may.
	Peek Op = iota
	// Claim reads the item. If it is missing, Claim creates an empty placeholder that expires after TTL.
	// The first Claim of an item that is missing, is marked stale or expires within Early wins it.
	Claim
	// Store writes Value, Flags and TTL if the item still has the token CAS.
	Store
	// Reopen marks the item stale if it still has the token CAS, so that the next Claim wins it.
	// A TTL other than 0 replaces its expiry.
	Reopen
	// Release clears the marks of the item if it still has the token CAS, and keeps its value and expiry.
	// Unlike after Reopen, a plain read cannot win the item.
	Release
)

// ErrServerDown is client.ErrServerDown.
var ErrServerDown = errors.New("the server is down")

// Flags of items.
const (
	EmptyValue  = 1 << 30 // the item is a value whose encoding is empty
	Placeholder = placeholder.Flags

	// HighPlaceholder is for wrappers that give the low bits a meaning, such as "compressed". It is the second
	// choice, because version 0.4.0 does not know it.
	HighPlaceholder = placeholder.HighFlags
)

// String returns the name of the operation in errors and hooks.
func (op Op) String() string {
	return [...]string{"Fetch", "Fetch", "FetchStore", "FetchReopen", "FetchReopen"}[op]
}

// An Executor executes requests in one cache.
type Executor func(context.Context, Step) (Result, error)

// A Place is a key in a cache.
type Place struct {
	Key        string
	Execute    Executor
	Background *Background
}

// Embedded returns the Place of key if cache is a *weensydb.DB. That package sets it, since it imports client.
var Embedded = func(cache io.Closer, key string) (Place, bool) { return Place{}, false }

// Request and Reply are in the signature of Cache.Recache, so their names must not change.
type (
	Request struct{ Key string }
	Reply   struct{}
)

// Recache implements Cache.Recache. The only request that a program can construct is a Peek.
func (p Place) Recache(ctx context.Context) (Reply, error) {
	_, err := p.Execute(ctx, Step{Op: Peek, Key: p.Key})
	return Reply{}, err
}

// A Step is one request of a Fetch.
type Step struct {
	Op         Op
	Key        string
	TTL, Early time.Duration
	CAS        uint64
	Value      []byte
	Flags      uint32
}

// A Result is the result of a Peek or a Claim.
type Result struct {
	Value []byte
	Flags uint32
	CAS   uint64
	TTL   time.Duration // remaining; negative if the item never expires
	Marks

	// Late is set if the Claim has failed, but may have been executed. It delivers the reply when that
	// arrives, or is closed without one if the reply is lost.
	Late <-chan Result
}

// IsPlaceholder reports whether the item only stands for a load in progress.
func (r *Result) IsPlaceholder() bool {
	claimed := (r.Won || r.Lost) && r.Flags != EmptyValue
	return (len(r.Value) == 0 && claimed) || r.Flags == Placeholder || r.Flags == HighPlaceholder
}

// Deliver returns a channel for Result.Late that has the given reply, if there is one.
func Deliver(replies ...Result) <-chan Result {
	late := make(chan Result, len(replies))
	for _, r := range replies {
		late <- r
	}
	close(late)
	return late
}

// Marks are the flags W, Z and X of a meta reply.
type Marks struct {
	Won   bool // this caller must load the value
	Lost  bool // another caller has won
	Stale bool // the item is marked stale
}
