package watch

import (
	"errors"
	"fmt"
	"time"
)

// A Request selects the changes to follow.
type Request struct {
	Key   []byte // a prefix, which may be empty, or with Exact one key
	Exact bool

	// Resume starts after the position After. Otherwise the watch starts at the current position.
	Resume bool
	After  uint64

	// Identity, unless it is empty, is that of the database to which After belongs. The engine checks it.
	Identity string

	Goal Goal // may be nil

	// Single asks only for the event at the position that follows After, with its changes in place of a Stub.
	Single bool
}

// An Event holds the selected changes of one log record, so a transaction is one Event. An Event
// without changes reports progress: nothing else was selected up to its position. Watchers share
// the memory of an Event, and must not modify it.
type Event struct {
	Position uint64
	Changes  []Change
}

// Kind is the kind of a Change.
type Kind uint8

// The kinds of changes.
const (
	Put    Kind = iota + 1 // the item was stored or changed
	Delete                 // the item was deleted
	Flush                  // all items were deleted; the Change has no key

	// Only the watches of a shard have these kinds, and clients never see them.
	Annotation // the annotation Key, which is CatalogKey or HoldKey, now has the Value
	Reached    // the Event only reports progress, because of a Goal

	Deferred // the Change only has a Stub, which front ends replace

	// These stand for a store.Retime until the Hub replaces them; see touch.go.
	extension  // it has not shortened the life of its item
	retime     // it may have
	superseded // a later change of its item is known
)

// The annotations that every watcher receives.
const (
	CatalogKey = "catalog"
	HoldKey    = "hold"
)

// A Change is the new state of one item. Only a Put has the fields from Value to ID.
type Change struct {
	Kind   Kind
	Key    []byte
	Value  []byte
	Flags  uint32
	Expiry int64 // Unix milliseconds, or 0 for none
	CAS    uint64
	ID     uint64
	Stub   *Stub
}

// ErrLater is the error of a Loan whose shard is unavailable. The consumer repeats its position, and loads
// the event again after LaterPause.
var ErrLater = errors.New("the shard of the event is unavailable")

// LaterPause is described at ErrLater.
const LaterPause = time.Second

// The errors that end a watch, apart from that of its context.
var (
	ErrNoLog         = errors.New("watch needs a write-ahead log, and a cache has none")
	ErrCompacted     = errors.New("the position is not in the log")
	ErrOtherDatabase = fmt.Errorf("%w: it belongs to another database", ErrCompacted)
	ErrSlow          = errors.New("the watcher has fallen too far behind")
	ErrStopped       = errors.New("the database is stopping or no longer leads")
)
