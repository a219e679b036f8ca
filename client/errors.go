package client

import (
	"errors"
	"fmt"
	"strconv"

	"weensydb/internal/backend/errs"
	"weensydb/internal/handshake"
	"weensydb/wire"
)

// What an operation can end with; errors.Is finds them in an OpError. But for
// ErrUnknownOutcome, and for ErrNoMemory and ErrTooLarge in a cache, nothing has
// changed.
var (
	// ErrNotFound: there is no item of that key.
	ErrNotFound = errs.NotFound

	// ErrExists: the item has changed since its CAS token was read.
	ErrExists = errs.Exists

	// ErrNotStored: Add found an item, or Replace found none.
	ErrNotStored = errs.NotStored

	// ErrNotNumber: the value is not a decimal number below 2^64.
	ErrNotNumber = errs.NotNumber

	// ErrNoMemory: there is no memory left for the item. The old one stays;
	// but a cache removes what a Set should have replaced.
	ErrNoMemory = errs.NoMemory

	// ErrTooLarge: key and value are longer than the database takes, or an Update
	// has too much of them. The old item stays; but a cache removes what a Set
	// should have replaced.
	ErrTooLarge = errs.TooLarge

	// ErrKey: the key is empty, longer than 250 bytes, or has a blank or a line
	// end in it.
	ErrKey = errs.Key

	// ErrNoDisk: the disk has no room for what the log would have to keep. Reads
	// go on, and writes will when there is room.
	ErrNoDisk = errs.NoDisk

	// ErrFailed: the disk has refused a write or a sync of the log, which is
	// final. A client with one address also reports it, with ErrUnknownOutcome, when
	// a cluster's leader is deposed: the reply is the same.
	ErrFailed = errs.Failed

	// ErrUnknownOutcome: the operation was sent or executed, but the context
	// ended, the connection broke or the storage failed before its result was
	// known to last. It has happened, or will, or never does. Wraps the reason,
	// which can be the rejection of a retry, so test for this error first.
	ErrUnknownOutcome = errs.UnknownOutcome

	// ErrAborted: others went on changing what Update had read until its context
	// ended. Wraps the context's error.
	ErrAborted = errors.New("aborted by conflicting writes")

	// ErrBusy: TryLock found that somebody else holds the lock, or waits for it.
	ErrBusy = errs.Busy

	// ErrLost: the lock is not held any more, or the message has come back to its
	// mailbox: the lease was over.
	ErrLost = errs.Lost

	// ErrEmpty: TryReceive or TryTake found no message.
	ErrEmpty = errors.New("the mailbox is empty")

	// ErrFull: the mailbox has no room for another message.
	ErrFull = errs.Full

	// ErrNoLog: the database is a cache. It has no log, and so no locks, mailboxes,
	// watches, snapshots or prepared transactions.
	ErrNoLog = errs.NoLog

	// ErrHeld: a prepared transaction holds the key, and has not ended in time.
	ErrHeld = errs.Held

	// ErrDecided: the prepared transaction has ended the other way, or its name is that of
	// another.
	ErrDecided = errs.Decided

	// ErrAuth: the server rejected the login or requires one, or the TLS handshake failed
	// because either side rejected the other's certificate or the server does not use TLS.
	// The request was not executed, and the client does not retry it.
	ErrAuth = handshake.ErrAuth

	// ErrNotOneCluster: the addresses in Config.Addr lead to different databases.
	ErrNotOneCluster = handshake.ErrNotOneCluster

	// ErrDenied: the user's rights or key prefixes do not allow the request. Nothing of it
	// was executed, nor of its transaction, and the client does not retry it.
	ErrDenied = errs.Denied

	// ErrClosed: the database, or the client of one, is closed.
	ErrClosed = errs.Closed
)

// An OpError says which operation failed on which key. It unwraps to one of the
// errors above, to that of the context or to that of the connection.
type OpError struct {
	Op  string // the method's name
	Key string // of several, all with a blank between; of All, the prefix
	Err error
}

func (e *OpError) Error() string {
	// A key may be anything, and of any length if that is what is wrong with it.
	return fmt.Sprintf("%s %.*q: %v", e.Op, 2*wire.MaxKeyLen+1, e.Key, e.Err)
}

func (e *OpError) Unwrap() error { return e.Err }

// unknownIf marks a non-nil err as an unknown outcome if an attempt was sent but not
// answered: the failure of a later attempt says nothing about that one.
func unknownIf(unanswered bool, err error) error {
	if !unanswered || err == nil || errors.Is(err, ErrUnknownOutcome) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
}

// outcome is what a reply says in the words of this package. nil: it is done.
func outcome(r *wire.Reply) error {
	switch r.Kind {
	case wire.ReplyMetaMiss, wire.ReplyMetaNotFound, wire.ReplyNotFound:
		return ErrNotFound
	case wire.ReplyMetaNotStored, wire.ReplyNotStored:
		return ErrNotStored
	case wire.ReplyMetaExists, wire.ReplyExists:
		return ErrExists
	case wire.ReplyBusy, wire.ReplyEmpty:
		return ErrBusy
	case wire.ReplyLost:
		return ErrLost
	}
	if isError(r) {
		return refusal(string(r.Line))
	}
	return nil
}

func isError(r *wire.Reply) bool {
	return r.Kind == wire.ReplyError || r.Kind == wire.ReplyClientError || r.Kind == wire.ReplyServerError
}

var errUnknownRequest = errors.New("server error: " + wire.ErrUnknown)

// refusal is the error that an error line means.
func refusal(line string) error {
	switch line {
	case wire.ErrNonNumeric:
		return ErrNotNumber
	case wire.ErrNoMemory, wire.ErrNoMemoryGet, wire.ErrManyPrepared:
		return ErrNoMemory
	case wire.ErrTooLarge, wire.ErrManyRequests:
		return ErrTooLarge
	case wire.ErrNoDisk:
		return ErrNoDisk
	case wire.ErrStorage:
		return ErrFailed
	case wire.ErrOutcome:
		return fmt.Errorf("%w: %w", ErrUnknownOutcome, ErrFailed)
	case wire.ErrMailboxFull:
		return ErrFull
	case wire.ErrLocksNoLog, wire.ErrPreparedNoLog, wire.ErrWatchNoLog:
		return ErrNoLog
	case wire.ErrCompacted:
		return ErrCompacted
	case wire.ErrHeld:
		return ErrHeld
	case wire.ErrNameUsed, wire.ErrWasAborted:
		return ErrDecided
	case wire.ErrUnauthenticated:
		return handshake.ErrRequired
	case wire.ErrDenied:
		return ErrDenied
	case wire.ErrNoDump:
		return fmt.Errorf("%w: the server does not allow dumps", ErrDenied)
	case wire.ErrUnknown:
		return errUnknownRequest
	case wire.ErrNotPrepared:
		return ErrNotFound
	}
	if !strconv.CanBackquote(line) { // control characters
		line = strconv.Quote(line)
	}
	return fmt.Errorf("server error: %s", line)
}
