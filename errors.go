package weensydb

import (
	"weensydb/client"
)

// What an operation can end with; errors.Is finds them in an OpError. But for
// ErrUnknownOutcome, and for ErrNoMemory and ErrTooLarge in a cache, nothing has
// changed. They are those of package client, too.
var (
	// ErrNotFound: there is no item of that key.
	ErrNotFound = client.ErrNotFound

	// ErrExists: the item has changed since its CAS token was read.
	ErrExists = client.ErrExists

	// ErrNotStored: Add found an item, or Replace found none.
	ErrNotStored = client.ErrNotStored

	// ErrNotNumber: the value is not a decimal number below 2^64.
	ErrNotNumber = client.ErrNotNumber

	// ErrNoMemory: there is no memory left for the item. The old one stays;
	// but a cache removes what a Set should have replaced.
	ErrNoMemory = client.ErrNoMemory

	// ErrTooLarge: key and value are longer than Config.MaxItemSize, or an Update
	// has too much of them. The old item stays; but a cache removes what a Set
	// should have replaced.
	ErrTooLarge = client.ErrTooLarge

	// ErrKey: the key is empty, longer than 250 bytes, or has a blank or a line
	// end in it.
	ErrKey = client.ErrKey

	// ErrNoDisk: the disk has no room for what the log would have to keep. Reads
	// go on, and writes will when there is room.
	ErrNoDisk = client.ErrNoDisk

	// ErrFailed: the disk has refused a write or a sync of the log, which is
	// final: see DB.Failed.
	ErrFailed = client.ErrFailed

	// ErrUnknownOutcome: the operation was executed, but the context ended or the
	// storage failed before the result was durable: a crash may take it back.
	// Wraps that error, too.
	ErrUnknownOutcome = client.ErrUnknownOutcome

	// ErrAborted: others went on changing what Update had read until its context
	// ended. Wraps the context's error.
	ErrAborted = client.ErrAborted

	// ErrBusy: TryLock found that somebody else holds the lock, or waits for it.
	ErrBusy = client.ErrBusy

	// ErrLost: the lock is not held any more, or the message has come back to its
	// mailbox: the lease was over.
	ErrLost = client.ErrLost

	// ErrEmpty: TryReceive or TryTake found no message.
	ErrEmpty = client.ErrEmpty

	// ErrFull: the mailbox has no room for another message.
	ErrFull = client.ErrFull

	// ErrNoLog: the database is a cache. It has no log, and so no locks, mailboxes or
	// snapshots.
	ErrNoLog = client.ErrNoLog

	// ErrHeld: a prepared transaction holds the key, and has not ended in time.
	ErrHeld = client.ErrHeld

	// ErrDecided: the prepared transaction has ended the other way, or its name is that of
	// another.
	ErrDecided = client.ErrDecided

	// ErrClosed: the database is closed.
	ErrClosed = client.ErrClosed
)

// An OpError says which operation, Op, failed on which Key, and why: Err is one
// of the errors above or that of the context, and what it unwraps to.
type OpError = client.OpError
