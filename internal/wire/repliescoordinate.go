package wire

import (
	"math"
)

// parseCoordination parses what follows the first word, and returns the length of the
// data block.
func (r *Reply) parseCoordination(limit int) (length int, err error) {
	w := words{dialect: Memcache, rest: r.Rest}
	switch r.Kind {
	case ReplyLocked:
		r.ID, r.TTL, r.Number = w.number(math.MaxUint64), int64(w.number(MaxTime)), w.number(MaxTime)
	case ReplyRenewed, ReplyLease:
		r.TTL = int64(w.number(MaxTime))
	case ReplyLock, ReplyHolder:
		r.Key, r.ID = w.name(), w.number(math.MaxUint64)
		r.TTL, r.Number = int64(w.number(MaxTime)), w.number(math.MaxUint64)
		if r.Kind == ReplyHolder {
			r.Age, r.Data = w.age(), w.label()
		}
	case ReplyMailbox, ReplyBacklog:
		r.Key, r.ID, r.ID2 = w.name(), w.number(math.MaxUint64), w.number(math.MaxUint64)
		r.CAS, r.Number = w.number(math.MaxUint64), w.number(math.MaxUint64)
		if r.Kind == ReplyBacklog {
			r.Delayed, r.Age, r.Percent = w.number(math.MaxUint64), w.age(), w.number(math.MaxUint64)
			if len(w.rest) > 0 {
				r.Retrying = w.number(math.MaxUint64)
			}
		}
	case ReplyPurged:
		r.Number, r.ID = w.number(math.MaxUint64), w.number(math.MaxUint64)
	case ReplyHeld:
		r.Data, r.TTL = w.name(), w.age()
		if len(w.rest) > 0 {
			r.Key = w.anyKey(w.next())
		}
	case ReplySent:
		if len(w.rest) > 0 {
			r.ID = w.itemID()
		}
	case ReplyPeeked:
		r.Key = w.name()
		length, err = replyLength(w.next(), limit)
		r.ID, r.State = w.itemID(), w.messageState()
		r.Number, r.Age = w.number(math.MaxUint64), w.age()
	case ReplyMessage:
		r.Key = w.name()
		length, err = replyLength(w.next(), limit)
		r.ID = w.itemID()
		if len(w.rest) > 0 {
			r.CAS = w.number(math.MaxUint64)
		}
		if len(w.rest) > 0 {
			r.Number, r.Age = w.number(math.MaxUint64), w.age()
		}
		if len(w.rest) > 0 {
			r.Attempts = w.number(math.MaxUint64)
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

// age takes a time in ms. A change of the clock can make it exceed MaxTime.
func (w *words) age() int64 { return int64(w.number(math.MaxInt64)) }

// label takes the label of a lock's holder, where - stands for none.
func (w *words) label() []byte {
	label := w.name()
	if string(label) == "-" {
		return nil
	}
	return label
}

func (w *words) messageState() string {
	word := w.next()
	for _, state := range [...]string{"ready", "leased", "delayed"} {
		if string(word) == state {
			return state
		}
	}
	w.bad = true
	return ""
}
