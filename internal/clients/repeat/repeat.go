// Package repeat says which requests may be sent again after their reply was lost. The Go client, the commands and
// the proxy all follow its table. Any request may be sent again after handshake.ErrNoLeader, which says that it was
// not executed.
package repeat

import "weensydb/internal/wire"

// A Class says what happens if a request is executed twice. A higher one is safer.
type Class uint8

const (
	// Write: it may take effect twice, or undo a later write of another client. Clients repeat it only with a stamp.
	Write Class = iota

	// Recognized: the server knows it by its ID, its name or its token, so it takes effect once. The second reply
	// may differ, as LOST does after an ack. The proxy does not interpret that.
	Recognized

	// Claim: it is an mg, which changes no item. It can win the right to renew one, and only the first reply says so.
	Claim

	// Idempotent: it takes effect once, and both replies are the same.
	Idempotent

	// Read: it changes no data.
	Read
)

// classes is indexed by wire.Op. An operation that is missing is a Write.
var classes = [256]Class{
	wire.Get: Read, wire.MetaDebug: Read, wire.Peek: Read, wire.MetaGet: Claim,

	wire.List: Read, wire.ListKeys: Read, wire.MetaDump: Read, wire.MGDump: Read,
	wire.ListPrepared: Read, wire.Backup: Read,
	wire.Locks: Read, wire.Holders: Read, wire.Mailboxes: Read, wire.Backlog: Read, wire.BacklogRetries: Read,
	wire.Stats: Read, wire.Version: Read, wire.Identity: Read, wire.Position: Read, wire.Error: Read,

	// These concern only their connection.
	wire.MetaNoop: Read, wire.Verbosity: Read, wire.NoWait: Read, wire.Protocol: Read, wire.Begin: Read, wire.Abort: Read,
	wire.Stamps: Read,

	wire.Prepare: Recognized, wire.CommitPrepared: Idempotent, wire.AbortPrepared: Idempotent,

	wire.Lock: Recognized, wire.Renew: Recognized, wire.Unlock: Recognized, wire.Send: Recognized, wire.Ack: Recognized,
	wire.Reserve: Recognized, wire.Lease: Recognized, wire.Release: Recognized, wire.Yield: Recognized,
}

// Of returns the class of an operation in its plain form.
func Of(op wire.Op) Class { return classes[op] }

// OfRequest returns the class of a parsed request.
func OfRequest(r *wire.Request) Class {
	if m := &r.Meta; r.Touch || r.Drop || m.HasTouch || m.Vivify || m.Recache || m.HasNew {
		return Write
	}
	return ofAttempt(r.Op, len(r.Arg) > 0, r.Retry)
}

// TakesStamp reports whether r is a Write that a stamp makes safe to repeat.
func TakesStamp(r *wire.Request) bool {
	onItems := r.Op >= wire.Get && r.Op <= wire.MetaArith
	return OfRequest(r) == Write && (onItems || r.Op == wire.Commit)
}

// OfCoordination returns the class of a request about locks or mailboxes.
func OfCoordination(r *wire.Coordination) Class {
	if r.Op == wire.Purge { // of one message, whose number is never used again
		return Recognized
	}
	return ofAttempt(r.Op, r.ID != "", r.Retry)
}

// ofAttempt accounts for the operations that the server recognizes only with a request ID. The first attempt of a
// reserve must not be repeated either, because only a retry keeps a late copy from getting another lease.
func ofAttempt(op wire.Op, hasID, isRetry bool) Class {
	switch {
	case op == wire.Commit && hasID:
		return Recognized
	case (op == wire.Lock || op == wire.Send) && !hasID, op == wire.Reserve && !isRetry:
		return Write
	}
	return classes[op]
}
