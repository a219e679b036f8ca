package wire

import (
	"encoding/base64"
	"math"
)

// coordinationKind looks up the first word of a reply about locks, mailboxes or prepared
// transactions.
func coordinationKind(word []byte) ReplyKind {
	switch string(word) {
	case "LOCKED":
		return ReplyLocked
	case "RENEWED":
		return ReplyRenewed
	case "UNLOCKED":
		return ReplyUnlocked
	case "LOST":
		return ReplyLost
	case "LOCK":
		return ReplyLock
	case "FENCED":
		return ReplyFenced
	case "SENT":
		return ReplySent
	case "EMPTY":
		return ReplyEmpty
	case "ACKED":
		return ReplyAcked
	case "LEASE":
		return ReplyLease
	case "MESSAGE":
		return ReplyMessage
	case "PREPARED":
		return ReplyPrepared
	case "HELD":
		return ReplyHeld
	case "MAILBOX":
		return ReplyMailbox
	case "PURGED":
		return ReplyPurged
	case "SHARD":
		return ReplyShard
	case "SLOTS":
		return ReplySlots
	}
	return watchKind(word)
}

// parseCoordination parses what follows the first word, and returns the length of the
// data block.
func (r *Reply) parseCoordination(limit int) (length int, err error) {
	w := words{dialect: Memcache, rest: r.Rest}
	switch r.Kind {
	case ReplyLocked:
		r.ID, r.TTL, r.Number = w.number(math.MaxUint64), int64(w.number(MaxTime)), w.number(MaxTime)
	case ReplyRenewed, ReplyLease:
		r.TTL = int64(w.number(MaxTime))
	case ReplyLock:
		r.Key, r.ID = w.name(), w.number(math.MaxUint64)
		r.TTL, r.Number = int64(w.number(MaxTime)), w.number(math.MaxUint64)
	case ReplyMailbox:
		r.Key, r.ID, r.ID2 = w.name(), w.number(math.MaxUint64), w.number(math.MaxUint64)
		r.CAS, r.Number = w.number(math.MaxUint64), w.number(math.MaxUint64)
	case ReplyPurged:
		r.Number, r.ID = w.number(math.MaxUint64), w.number(math.MaxUint64)
	case ReplyHeld:
		r.Data, r.TTL, r.Key = w.name(), int64(w.number(math.MaxInt64)), w.heldKey()
	case ReplySent:
		r.ID = w.itemID()
	case ReplyMessage:
		r.Key = w.name()
		length, err = replyLength(w.next(), limit)
		r.ID = w.itemID()
		if len(w.rest) > 0 {
			r.CAS = w.number(math.MaxUint64)
		}
	}
	if err == nil && (w.bad || len(w.next()) > 0) {
		err = ErrReply
	}
	return length, err
}

// itemID takes a word such as #17.
func (w *words) itemID() uint64 {
	id, ok := parseID(w.next())
	w.bad = w.bad || !ok
	return id
}

// heldKey takes what ends a HELD line: nothing, a key, or a key in base64 and the word b.
func (w *words) heldKey() []byte {
	word, rest := nextToken(w.rest)
	if string(rest) != " b" {
		return w.id()
	}
	key, err := base64.StdEncoding.AppendDecode(nil, word)
	w.rest, w.bad = nil, w.bad || err != nil || len(key) > MaxKeyLen
	return key
}
