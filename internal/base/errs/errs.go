// Package errs defines the errors of the Go API, which packages client and weensydb export and
// document. It is apart from package backend so that a client does not link the Table.
package errs

import "errors"

// Package client documents them.
var (
	ErrNotFound       = errors.New("not found")
	ErrExists         = errors.New("the item has changed")
	ErrNotStored      = errors.New("not stored")
	ErrNotNumber      = errors.New("the value is not a number")
	ErrNoMemory       = errors.New("out of memory")
	ErrTooLarge       = errors.New("key and value are too large")
	ErrKey            = errors.New("bad key")
	ErrNoDisk         = errors.New("out of disk space")
	ErrFailed         = errors.New("storage has failed")
	ErrUnknownOutcome = errors.New("outcome unknown")
	ErrAborted        = errors.New("aborted by conflicting writes")
	ErrBusy           = errors.New("the lock is held or has waiters")
	ErrLost           = errors.New("lost: the lease has ended")
	ErrFull           = errors.New("the mailbox is full")
	ErrNoLog          = errors.New("a cache has no locks, mailboxes, watches, snapshots or prepared transactions")
	ErrHeld           = errors.New("a prepared transaction holds the key")
	ErrDecided        = errors.New("the transaction already has a different outcome")
	ErrDenied         = errors.New("permission denied")
	ErrClosed         = errors.New("already closed")
	ErrOldFormat      = errors.New("this request needs cluster format 8; run 'weensydb cluster upgrade'")
)
