package server

import (
	"fmt"
	"math/rand/v2"
	"strconv"

	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/stamp"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// offerStamps returns the reply to "protocol stamps". A connection may send stamps only after that has succeeded,
// because a node of an older release could not read their notes.
func (e *env) offerStamps(idle *idleState, parser *wire.Parser, l *login) string {
	stamper, ok := e.Backend.(backend.Stamper)
	if !ok || e.Cache {
		return wire.ErrStampsNoLog
	}
	database, now := stamper.OfferStamps()
	if database == 0 {
		return wire.ErrOldFormat10
	}
	if e.users {
		database ^= uint64(l.owner) // Another user has other sessions, so a client must not resend as that one.
	}

	if parser.Connection == 0 {
		parser.Connection = rand.Uint32() | 1
		idle.ensureExtra().connection = parser.Connection
	}
	idle.liftLease()
	return fmt.Sprintf("IDENTITY %016x %x", database, now)
}

// applyStamp passes the stamp of a request on to op, if that can change items or is a plain commit. Other requests
// ignore a stamp, and so does the transaction of a user who may not write, and must not fill the log.
func (e *env) applyStamp(op *store.Request, st stamp.Stamp, l *login) {
	plainCommit := op.Tx != nil && op.Tx.Name == "" && op.Tx.Receipt == nil && (!e.users || l.grant.Has(auth.Write))
	if !plainCommit && op.Op != store.Flush && !(op.Op.OnItems() && backend.HasEffects(op)) {
		return
	}
	op.Stamp = st
	if e.users {
		op.Owner = l.owner
	}
}

// refusalOf returns the line for a result that is no success.
func (e *entry) refusalOf(res *store.Result, status *backend.Status) string {
	switch {
	case res.Status == store.Late:
		return status.Reply + strconv.FormatUint(res.Number, 10)
	case res.Status.Final(), res.Status == backend.BreaksRule:
		return status.Reply
	}
	return e.undecided(status.Reply)
}

// undecided marks a refusal that the database has not logged, if other copies of the request may end differently.
func (e *entry) undecided(line string) string {
	if e.resent {
		return wire.ErrUndecided + line
	}
	return line
}

// undecidedIfPassing is undecided for the refusals of the session itself. Most of them apply to every copy.
func (e *entry) undecidedIfPassing(line string) string {
	if line == wire.ErrNoMemory || line == wire.ErrDenied {
		return e.undecided(line)
	}
	return line
}
