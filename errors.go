package weensydb

import (
	"weensydb/client"
)

// Errors of operations, the same values as in package client. They arrive wrapped in an [OpError],
// so test for them with [errors.Is]. A failed operation has changed nothing, except with
// ErrUnknownOutcome, and with ErrNoMemory or ErrTooLarge in a cache or a database that evicts.
// SetMulti, DeleteMulti and DeletePrefix may also have changed some of their keys.
var (
	// ErrNotFound means that the key does not exist.
	ErrNotFound = client.ErrNotFound

	// ErrExists means that the item has changed since its CAS token was read, or that Add found an existing item.
	ErrExists = client.ErrExists

	// ErrNotStored means that Add found an existing item, or that Replace found none.
	ErrNotStored = client.ErrNotStored

	// ErrNotNumber means that the value is not a decimal number below 2^64.
	ErrNotNumber = client.ErrNotNumber

	// ErrNoMemory means that there is not enough memory for the item. The existing item is kept,
	// except that Set and SetMulti delete it if it could be evicted: in a cache without
	// Config.NoEviction, or if Config.Evict covers it.
	ErrNoMemory = client.ErrNoMemory

	// ErrTooLarge means that key and value together exceed Config.MaxItemSize, or that an Update
	// exceeds the limits of a transaction. The existing item is treated as for ErrNoMemory, and
	// a cache with Config.NoEviction deletes it too.
	ErrTooLarge = client.ErrTooLarge

	// ErrKey means that a key or a name is empty or longer than 250 bytes. A key may contain any bytes, but the name
	// of a lock, a mailbox or a transaction no space, carriage return or newline.
	ErrKey = client.ErrKey

	// ErrNoDisk means that the disk has no space for the write-ahead log. Reads continue, and
	// writes succeed again once space is available.
	ErrNoDisk = client.ErrNoDisk

	// ErrFailed means that a write or fsync of the write-ahead log has failed. The failure is
	// permanent; see [DB.Failed].
	ErrFailed = client.ErrFailed

	// ErrUnknownOutcome means that the operation was executed, but the context was done or the
	// storage failed before the result was durable, so a crash may lose it. The error also wraps
	// the cause.
	ErrUnknownOutcome = client.ErrUnknownOutcome

	// ErrAborted means that Update kept conflicting with other writes until its context was done.
	// The error also wraps the context's error.
	ErrAborted = client.ErrAborted

	// ErrBusy means that TryLock found the lock held, or other clients waiting for it.
	ErrBusy = client.ErrBusy

	// ErrLost means that a lease has ended: the lock is no longer held, or the message has returned
	// to its mailbox.
	ErrLost = client.ErrLost

	// ErrEmpty means that TryReceive or TryTake found no message.
	ErrEmpty = client.ErrEmpty

	// ErrFull means that the mailbox has no space for another message.
	ErrFull = client.ErrFull

	// ErrNoLog means that the database is a cache. Without a write-ahead log it supports no locks,
	// mailboxes, watches, snapshots or prepared transactions.
	ErrNoLog = client.ErrNoLog

	// ErrHeld means that the operation timed out on a key that a prepared transaction holds.
	ErrHeld = client.ErrHeld

	// ErrDecided means that the prepared transaction has already ended with the opposite outcome,
	// or that its name has already been used.
	ErrDecided = client.ErrDecided

	// ErrClosed means that the database is closed.
	ErrClosed = client.ErrClosed
)

// An OpError records the operation (Op), the Key and the cause (Err) of a failure. Error formats
// all three, and Unwrap returns Err: an error of this package or the context's. See
// [client.OpError].
type OpError = client.OpError
