// Package errs defines the errors of the Go API, which packages client and weensydb export and
// document. It is apart from package backend so that a client does not link the Table.
package errs

import "errors"

// Each is exported as Err followed by its name.
var (
	NotFound       = errors.New("not found")
	Exists         = errors.New("the item has changed")
	NotStored      = errors.New("not stored")
	NotNumber      = errors.New("the value is not a number")
	NoMemory       = errors.New("out of memory")
	TooLarge       = errors.New("key and value are too large")
	Key            = errors.New("bad key")
	NoDisk         = errors.New("out of disk space")
	Failed         = errors.New("storage has failed")
	UnknownOutcome = errors.New("outcome unknown")
	Busy           = errors.New("the lock is held or has waiters")
	Lost           = errors.New("lost: the lease expired")
	Full           = errors.New("the mailbox is full")
	NoLog          = errors.New("a cache has no locks, mailboxes, watches, snapshots or prepared transactions")
	Held           = errors.New("a prepared transaction holds the key")
	Decided        = errors.New("the transaction already has a different outcome")
	Denied         = errors.New("permission denied")
	Closed         = errors.New("already closed")
)
