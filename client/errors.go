package client

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"weensydb/internal/base/errs"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// Errors of operations. They arrive wrapped in an [OpError], so test for them with [errors.Is]. A
// failed operation has changed nothing, except with ErrUnknownOutcome, and with ErrNoMemory or
// ErrTooLarge in a cache or a database that evicts.
// SetMulti, DeleteMulti and DeletePrefix may also have changed some of their keys.
var (
	// ErrNotFound means that the key does not exist.
	ErrNotFound = errs.ErrNotFound

	// ErrExists means that the item has changed since its CAS token was read, or that Add found an existing item.
	ErrExists = errs.ErrExists

	// ErrNotStored means that Add found an existing item, or that Replace found none.
	ErrNotStored = errs.ErrNotStored

	// ErrNotNumber means that the value is not a decimal number below 2^64.
	ErrNotNumber = errs.ErrNotNumber

	// ErrNoMemory means that there is not enough memory for the item. The existing item is kept,
	// except that a cache, or a database whose eviction policy covers it, may delete the item that a Set
	// would have replaced. A cache may also do so for CompareAndSwap.
	ErrNoMemory = errs.ErrNoMemory

	// ErrTooLarge means that key and value together exceed the maximum item size, or that an Update
	// exceeds the limits of a transaction. The existing item is treated as for ErrNoMemory, but a
	// cache deletes it for any rejected store outside a transaction.
	ErrTooLarge = errs.ErrTooLarge

	// ErrKey means that a key or a name is empty or longer than 250 bytes. A key may contain any bytes, but the name
	// of a lock, a mailbox or a transaction no space, carriage return or newline. memcached limits a key with one of
	// those, or with a NUL, to 186 bytes.
	ErrKey = errs.ErrKey

	// ErrNoDisk means that the disk has no space for the write-ahead log. Reads continue, and
	// writes succeed again once space is available.
	ErrNoDisk = errs.ErrNoDisk

	// ErrFailed means that a write or fsync of the write-ahead log has failed. The failure is
	// permanent. Together with ErrUnknownOutcome, it can also mean that a cluster's leader was deposed.
	ErrFailed = errs.ErrFailed

	// ErrUnknownOutcome means that the operation may have taken effect, or still may. The error also
	// wraps the cause, which can be the rejection of a retry, so test for ErrUnknownOutcome first.
	//
	// A Client repeats a write whose reply is lost, and the server executes it once. This error remains
	// if the context ends first, if an outage outlasts Config.Timeout, if the database is replaced, for
	// DeletePrefix, for Mailbox.Receive in a full database, and where a Client with Config.ExactlyOnce
	// would have refused to write.
	ErrUnknownOutcome = errs.ErrUnknownOutcome

	// ErrAborted means that Update kept conflicting with other writes until its context was done.
	// The error also wraps the context's error.
	ErrAborted = errs.ErrAborted

	// ErrBusy means that TryLock found the lock held, or other clients waiting for it.
	ErrBusy = errs.ErrBusy

	// ErrLost means that a lease has ended: the lock is no longer held, or the message has returned
	// to its mailbox.
	ErrLost = errs.ErrLost

	// ErrEmpty means that TryReceive or TryTake found no message.
	ErrEmpty = errors.New("the mailbox is empty")

	// ErrFull means that the mailbox has no space for another message.
	ErrFull = errs.ErrFull

	// ErrNoLog means that the database is a cache. Without a write-ahead log it supports no locks,
	// mailboxes, watches, snapshots or prepared transactions.
	ErrNoLog = errs.ErrNoLog

	// ErrHeld means that the operation timed out on a key that a prepared transaction holds.
	ErrHeld = errs.ErrHeld

	// ErrDecided means that the prepared transaction has already ended with the opposite outcome,
	// or that its name has already been used.
	ErrDecided = errs.ErrDecided

	// ErrAuth means that the server rejected the login or requires one, or that the TLS handshake
	// failed because either side rejected the other's certificate or the server does not use TLS.
	// The request was not executed, and the client does not retry it.
	ErrAuth = handshake.ErrAuth

	// ErrNotOneCluster means that the addresses in Config.Addr lead to different databases.
	ErrNotOneCluster = handshake.ErrNotOneCluster

	// ErrShardUnavailable means that the request needs a shard that has had no leader for several
	// seconds. It was not executed, and is safe to retry. Keys on other shards remain available.
	ErrShardUnavailable = errors.New("shard unavailable: the request was not executed")

	// ErrShardBusy means that the shards have leaders, but the request has waited too long for a move,
	// a flush, a backup, other transactions or the log. It was not executed, and is safe to retry. It also
	// matches ErrShardUnavailable.
	ErrShardBusy = errs.Detail(ErrShardUnavailable, "shard busy: the request was not executed")

	// ErrOldFormat means that the cluster has not been upgraded to the format that the call needs. Run
	// "weensydb cluster upgrade".
	ErrOldFormat = errs.ErrOldFormat

	// ErrDenied means that the user's rights or key prefixes do not allow the request. No part of
	// the request or its transaction was executed, and the client does not retry it.
	ErrDenied = errs.ErrDenied

	// ErrClosed means that the Client or the embedded database is closed.
	ErrClosed = errs.ErrClosed
)

// An OpError records a failed operation and its key. It wraps an error of this package, the
// context's error or a network error.
type OpError struct {
	Op  string // the method's name
	Key string // the key, lock or mailbox at fault, or else all keys, separated by spaces; for All, the prefix
	Err error
}

func (e *OpError) Error() string {
	// A key may be anything, and of any length if that is what is wrong with it.
	return fmt.Sprintf("%s %.*q: %v", e.Op, 2*wire.MaxKeyLen+1, e.Key, e.Err)
}

func (e *OpError) Unwrap() error { return e.Err }

// opError wraps err in an OpError, unless it is nil. That names keys, unless err is the fault of one name.
func opError(op string, keys []string, err error) error {
	if err == nil {
		return nil
	}
	if fault, ok := errors.AsType[*errs.Fault](err); ok {
		return &OpError{op, fault.Name, err}
	}
	return &OpError{op, strings.Join(keys, " "), err}
}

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

var errPreparedSend = errs.Detail(errors.ErrUnsupported, "a prepared transaction cannot send messages")

var errUnknownRequest = errors.New("server error: " + wire.ErrUnknown)

// refusals are the errors that error lines stand for.
var refusals = map[string]error{
	wire.ErrNonNumeric: ErrNotNumber, wire.ErrNotPrepared: ErrNotFound, wire.ErrMailboxFull: ErrFull, wire.ErrHeld: ErrHeld,
	wire.ErrNoMemory:     fmt.Errorf("%w: delete items, or raise the server's --memory or quota", ErrNoMemory),
	wire.ErrNoMemoryGet:  fmt.Errorf("%w for the server's connection buffers: retry, or raise its --memory", ErrNoMemory),
	wire.ErrTooLarge:     fmt.Errorf("%w for the server's --max-item-size", ErrTooLarge),
	wire.ErrStampsNoLog:  errs.Detail(ErrNoLog, "the server is a cache, which has no log for the results of writes"),
	wire.ErrInvalidFlag:  errors.New("the server does not support an option: KeepTTL requires a WeensyDB server"),
	wire.ErrManyPrepared: errs.ErrManyPrepared, wire.ErrManyRequests: errs.ErrLargeTransaction, wire.ErrNameUsed: errs.ErrNameUsed, wire.ErrWasAborted: ErrDecided,
	wire.ErrLocksNoLog: ErrNoLog, wire.ErrPreparedNoLog: ErrNoLog, wire.ErrWatchNoLog: ErrNoLog, wire.ErrCompacted: ErrCompacted,
	wire.ErrNoLog:  ErrNoLog,
	wire.ErrNoDisk: ErrNoDisk, wire.ErrStorage: ErrFailed, wire.ErrOutcome: fmt.Errorf("%w: %w", ErrUnknownOutcome, ErrFailed),
	wire.ErrDenied: ErrDenied, wire.ErrNoDump: fmt.Errorf("%w: the server does not allow dumps", ErrDenied),
	wire.ErrNoFlush:         fmt.Errorf("%w: the server does not allow flush_all or delete_prefix", ErrDenied),
	wire.ErrUnauthenticated: handshake.ErrRequired, wire.ErrUnknown: errUnknownRequest, wire.ErrShard: ErrShardUnavailable,
	wire.ErrShardBusy: ErrShardBusy, wire.ErrOldFormat: ErrOldFormat, wire.ErrPreparedSend: errPreparedSend,
	wire.ErrOldFormat9: errs.ErrOldFormat9, wire.ErrManyStamps: ErrNoMemory,
	wire.ErrTransaction: errs.Detail(errors.ErrUnsupported, "Schedule needs a server of 0.8.0 or later"),
	wire.ErrOldFormat10: errs.Detail(ErrOldFormat, "the cluster needs format 10: run 'weensydb cluster upgrade'"),
}

// refusal is the error that an error line means.
func refusal(line string) error {
	if textconn.ConcernsStamp(line) && strconv.CanBackquote(line) {
		return stampRefusal(line)
	}
	if err := refusals[line]; err != nil {
		return err
	}
	if !strconv.CanBackquote(line) { // control characters
		line = strconv.Quote(line)
	}
	return fmt.Errorf("server error: %s", line)
}
