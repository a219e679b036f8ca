package client

import (
	"errors"
	"fmt"

	"weensydb/internal/clients/lowlevel"
)

// ErrCompacted ends a watch whose position is not in the database's log. List the items again,
// and watch from a new position.
var ErrCompacted = errors.New("the position is not in the log")

// ErrOtherDatabase ends a watch whose position comes from a database with another identity, such as
// the one before a restore. It matches ErrCompacted, and has the same remedy.
var ErrOtherDatabase = fmt.Errorf("%w: it belongs to another database", ErrCompacted)

// An Event is one committed write or transaction, restricted to the watched keys. An Event without
// changes reports progress: no watched key has changed between the previous Event and Position.
type Event struct {
	Position uint64 // to resume, pass it to After
	Changes  []Change
}

// A Change is the new state of one key.
type Change struct {
	Kind ChangeKind
	Item Item // only Key is set for Deleted, and no field for Flushed
}

// ChangeKind is the kind of a Change.
type ChangeKind uint8

// The kinds of changes. Expiry is not among them: see Item.Expiry.
const (
	Stored  ChangeKind = iota + 1 // the item was stored or changed
	Deleted                       // the item was deleted
	Flushed                       // all items were deleted
)

// A WatchOption configures Watch.
type WatchOption func(*lowlevel.WatchSettings)

// After starts a watch after a position, which comes from Position or from an Event.
func After(position uint64) WatchOption {
	return func(s *lowlevel.WatchSettings) { s.Resume, s.After = true, position }
}

// WithIdentity makes a watch fail with ErrOtherDatabase unless the database has that identity. Get
// it from Identity before the position, and store the two together.
func WithIdentity(identity string) WatchOption {
	return func(s *lowlevel.WatchSettings) { s.Identity = identity }
}

// ExactKey restricts a watch to the key that equals its prefix.
func ExactKey() WatchOption { return func(s *lowlevel.WatchSettings) { s.Exact = true } }
