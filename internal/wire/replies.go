package wire

import (
	"bytes"
	"errors"
	"math"
)

// Errors of ParseReply. Neither can be recovered from on the same connection:
// where the next reply would begin is not known.
var (
	// ErrReply: the bytes are no reply of the dialect.
	ErrReply = errors.New("not a reply of this protocol")
	// ErrReplyLength: a reply announces a value longer than the caller's limit.
	ErrReplyLength = errors.New("the reply's value is longer than the limit")
)

// ReplyKind is what a reply says.
type ReplyKind uint8

// The replies of both listeners. Which fields of Reply each fills, beyond Line
// and Rest, is said beside it.
const (
	ReplyStored        ReplyKind = iota + 1 // Weensy: ID
	ReplyNotStored                          //
	ReplyExists                             //
	ReplyNotFound                           //
	ReplyDeleted                            // Weensy: ID
	ReplyExchanged                          // Weensy: ID, ID2
	ReplyTouched                            //
	ReplyOK                                 //
	ReplyReset                              // of "stats reset"
	ReplyValue                              // Key Data; Weensy: ID; Memcache: Flags, CAS if it was asked for
	ReplyEnd                                // ends values, statistics and dumps
	ReplyNumber                             // Number: the result of incr and decr
	ReplyStat                               // Rest is "NAME VALUE"
	ReplyDumped                             // a line of a dump, beginning "key="
	ReplyVersion                            // Rest is the version
	ReplyBusy                               // somebody else holds the lock, or is being sent a dump
	ReplySnapshot                           // ID is its position, Number its size in bytes
	ReplyBackup                             // the same; that many bytes follow
	ReplyQueued                             // the request is part of the transaction
	ReplyCommitted                          // ID grows with every commit
	ReplyAborted                            // Number says which request failed, from 1, and Data what its reply would have been
	ReplyPrepared                           // ID is the CAS token of all that it will store
	ReplyHeld                               // of the list of prepared transactions: Data is its name, TTL its age in ms; Key, if it has one, a key that it holds
	ReplyLocked                             // ID is the fence; TTL the lease and Number the time waited, in ms
	ReplyRenewed                            // TTL is the lease, in ms
	ReplyUnlocked                           //
	ReplyLost                               // that grant, or that loan of a message, is over
	ReplyLock                               // one that is held: Key; ID is the fence, TTL what is left in ms, Number how many wait
	ReplyFenced                             //
	ReplySent                               // ID is the number of the message, or 0 in a transaction
	ReplyEmpty                              // there is no message
	ReplyAcked                              //
	ReplyMessage                            // Key Data; ID is its number, CAS the token of a take; of a claim also Age, and Number its deliveries
	ReplyMetaHeader                         // HD: Flags, CAS, TTL if they were asked for
	ReplyMetaValue                          // VA: Data; the same
	ReplyMetaMiss                           // EN
	ReplyMetaNotStored                      // NS
	ReplyMetaExists                         // EX
	ReplyMetaNotFound                       // NF
	ReplyMetaNoop                           // MN
	ReplyMetaDebug                          // ME
	ReplyError                              // Rest says more only if connections are refused
	ReplyClientError                        // Rest is the message
	ReplyServerError                        // Rest is the message
	ReplyPosition                           // ID is the position
	ReplyWatching                           // ID is the starting position
	ReplyEvent                              // ID is the position; Number changes follow
	ReplyPut                                // a change: Key Data Flags CAS; TTL is the expiry in Unix ms, or 0
	ReplyDelete                             // a change: Key
	ReplyFlush                              // a change
	ReplyProgress                           // ID is the position
	ReplyStopped                            // ID is the position to resume from, Data the reason
	ReplyKey                                // of keys: Key; Number is the memory that the item occupies, in bytes
	ReplyScanning                           // of keys: the search continues
	ReplyMailbox                            // Key; ID is the number of messages, ID2 of leased ones, CAS their bytes, Number how many wait
	ReplyPurged                             // Number were purged, and ID kept for prepared transactions
	ReplyIdentity                           // ID is that of the database; Number that of the process, or 0 in a cluster; Data is "sharded" or empty
	ReplyShard                              // Number is the shard of the node, Data its role, ID the version of its catalog
	ReplySlots                              // the slots from ID to ID2 belong to the shard Number
	ReplyDeletedPrefix                      // Number items were deleted
	ReplyLease                              // TTL is what is left of the lease of a message, in ms
	ReplyReleased                           //
	ReplyPeeked                             // Key Data State Age; ID is the number of the message, Number its deliveries
	ReplyBacklog                            // as ReplyMailbox; Delayed Age Percent; for BacklogRetries also Retrying
	ReplyHolder                             // as ReplyLock; Age; Data is the holder's label, or empty
	ReplyItem                               // of list: Key Flags CAS TTL Placeholder; Number is the length of the value
	ReplyItemValue                          // the same with Data
	ReplyMore                               // ends a page of list; Key, unless it is empty, is the bound of the next
)

// Reply is one reply. Its slices point into the input of ParseReply.
type Reply struct {
	Kind   ReplyKind
	Line   []byte // the whole line without its \r\n
	Rest   []byte // the line after its first word and a blank
	Key    []byte
	Data   []byte
	ID     uint64 // the item's
	ID2    uint64 // of an exchange: the second item's
	CAS    uint64
	Number uint64
	Flags  uint32
	TTL    int64 // seconds; -1: for ever. Of locks and transactions: ms

	Age     int64  // ms; of a delayed message, the time left
	State   string // of a message: "ready", "leased" or "delayed"
	Delayed uint64 // the number of delayed messages
	Percent uint64 // how full a mailbox is; it can exceed 100

	Attempts uint64 // of a message that Reserve has leased
	Retrying uint64 // the number of messages of which an attempt has failed

	Placeholder bool // the item only stands for a load in progress

	Owned bool // the input holds only this reply, and its reader will not use that memory again
}

// KeepData returns Data in memory that belongs to the caller.
func (r *Reply) KeepData() []byte {
	if r.Owned {
		return r.Data
	}
	return bytes.Clone(r.Data)
}

// ParseReply looks at the front of in. If n is not 0, r is the reply in its
// first n bytes: a line and, if it announces one, the data block after it. n is
// 0 while more input is needed. A value longer than limit bytes is refused
// before it is waited for. Nothing is allocated.
//
//	VALUE k 5 #7\r\n           Weensy, the ID of the item last
//	VALUE k 0 5 12\r\n         Memcache, client flags first, the CAS token of gets last
//	VA 5 f0 c12\r\n            Memcache, meta
//	hello\r\n                  the data block of any of them
func ParseReply(d Dialect, in []byte, limit int, r *Reply) (n int, err error) {
	end := bytes.IndexByte(in[:min(len(in), MaxLine+2)], '\n')
	switch {
	case end < 0 && len(in) < MaxLine+2:
		return 0, nil
	case end < 0:
		return 0, ErrReply
	}
	line, after := in[:end], in[end+1:]
	line, ended := bytes.CutSuffix(line, []byte("\r"))
	length, err := r.parseLine(d, line, limit)
	switch {
	case err != nil:
		return 0, err
	case !ended && r.Kind != ReplyDumped:
		return 0, ErrReply
	case !r.hasData():
		return end + 1, nil
	}
	// Compared this way round, no length can overflow.
	if len(after) < 2 || len(after)-2 < length {
		return 0, nil
	}
	if string(after[length:length+2]) != "\r\n" {
		return 0, ErrReply
	}
	r.Data = after[:length:length]
	return end + 1 + length + 2, nil
}

// ReplySize returns the size of the reply at the front of in, including the data that has yet to arrive. It returns 0
// if the line is incomplete or invalid, or announces no data or more than limit bytes.
func ReplySize(d Dialect, in []byte, limit int) int {
	line, _, complete := bytes.Cut(in, []byte("\r\n"))
	if !complete {
		return 0
	}
	var r Reply
	length, err := r.parseLine(d, line, limit)
	if err != nil || !r.hasData() {
		return 0
	}
	return len(line) + 2 + length + 2
}

func (r *Reply) hasData() bool {
	return r.Kind == ReplyValue || r.Kind == ReplyMetaValue || r.Kind == ReplyMessage || r.Kind == ReplyPut ||
		r.Kind == ReplyPeeked || r.Kind == ReplyItemValue
}

// BlockSize returns how many bytes of data, with their line end, follow a reply line of either text dialect.
func BlockSize(line []byte) int64 {
	line = bytes.TrimRight(line, "\r\n")
	var r Reply
	for _, d := range [...]Dialect{Memcache, Weensy} {
		length, err := r.parseLine(d, line, math.MaxInt32)
		switch {
		case err != nil:
		case r.hasData():
			return int64(length) + 2
		case r.Kind == ReplyBackup:
			return int64(r.Number)
		}
	}
	return 0
}

// parseLine fills r from a line and returns the length of its data block.
func (r *Reply) parseLine(d Dialect, line []byte, limit int) (length int, err error) {
	if length, ok := r.parseFetched(line, limit); ok {
		return length, nil
	}
	if length, ok := r.parseUsualChange(line, limit); ok {
		return length, nil
	}
	word, rest, _ := bytes.Cut(line, []byte(" "))
	*r = Reply{Kind: replyKind(word), Line: line, Rest: rest}
	ok := true
	switch r.Kind {
	case 0:
		r.Kind = ReplyNumber
		r.Number, ok = parseUint(line, math.MaxUint64)
	case ReplyValue:
		return r.parseValue(d, limit)
	case ReplyLocked, ReplyRenewed, ReplyLock, ReplySent, ReplyMessage, ReplyHeld, ReplyMailbox, ReplyPurged, ReplyLease,
		ReplyPeeked, ReplyBacklog, ReplyHolder:
		return r.parseCoordination(limit)
	case ReplyPosition, ReplyWatching, ReplyEvent, ReplyPut, ReplyDelete, ReplyFlush, ReplyProgress, ReplyStopped:
		return r.parseWatch(limit)
	case ReplyItem, ReplyMore:
		return r.parseListed(limit)
	case ReplyIdentity:
		ok = r.parseIdentity()
	case ReplyShard, ReplySlots:
		ok = r.parseShards()
	case ReplyKey:
		ok = r.parseKey()
	case ReplyMetaHeader:
		ok = r.parseMetaFlags(rest)
	case ReplyMetaValue:
		word, flags := nextToken(rest)
		if !r.parseMetaFlags(flags) {
			return 0, ErrReply
		}
		return replyLength(word, limit)
	case ReplyCommitted, ReplyPrepared:
		r.ID, ok = parseID(rest)
	case ReplyAborted:
		word, reason, _ := bytes.Cut(rest, []byte(" "))
		r.Number, ok = parseUint(word, math.MaxUint64)
		r.Data = reason
	case ReplySnapshot, ReplyBackup:
		position, rest := nextToken(rest)
		size, rest := nextToken(rest)
		var ok2 bool
		r.ID, ok = parseUint(position, math.MaxUint64)
		r.Number, ok2 = parseUint(size, math.MaxInt64)
		ok = ok && ok2 && len(rest) == 0
	case ReplyDeleted:
		if ok = r.parseIDs(d, &r.ID); !ok {
			r.Kind = ReplyDeletedPrefix
			r.Number, ok = parseUint(rest, math.MaxInt)
		}
	case ReplyStored:
		ok = r.parseIDs(d, &r.ID)
	case ReplyExchanged:
		ok = r.parseIDs(d, &r.ID, &r.ID2)
	}
	if !ok {
		return 0, ErrReply
	}
	return 0, nil
}

// parseMetaFlags takes what Reply has a field for from the flags of a meta reply.
func (r *Reply) parseMetaFlags(flags []byte) bool {
	for tok, rest := nextToken(flags); len(tok) > 0; tok, rest = nextToken(rest) {
		ok, n := true, uint64(0)
		switch tok[0] {
		case 'f':
			n, ok = parseUint(tok[1:], math.MaxUint32)
			r.Flags = uint32(n)
		case 'c':
			r.CAS, ok = parseUint(tok[1:], math.MaxUint64)
		case 't':
			if r.TTL = -1; string(tok) != "t-1" {
				n, ok = parseUint(tok[1:], math.MaxInt64)
				r.TTL = int64(n)
			}
		}
		if !ok {
			return false
		}
	}
	return true
}

// parseValue parses what follows VALUE.
func (r *Reply) parseValue(d Dialect, limit int) (length int, err error) {
	key, rest := nextToken(r.Rest)
	if CheckKey(d, key) != nil {
		return 0, ErrReply
	}
	r.Key = key
	ok := true
	if d == Memcache {
		var word []byte
		word, rest = nextToken(rest)
		var flags uint64
		flags, ok = parseUint(word, math.MaxUint32)
		r.Flags = uint32(flags)
	}
	word, rest := nextToken(rest)
	last, rest := nextToken(rest)
	switch {
	case d == Weensy:
		r.ID, ok = parseID(last)
	case len(last) > 0:
		var valid bool
		r.CAS, valid = parseUint(last, math.MaxUint64)
		ok = ok && valid
	}
	if !ok || len(rest) > 0 {
		return 0, ErrReply
	}
	return replyLength(word, limit)
}

// parseIDs parses the "#ID" words that end some replies of Weensy; Memcache's
// have none.
func (r *Reply) parseIDs(d Dialect, ids ...*uint64) bool {
	rest := r.Rest
	if d == Weensy {
		for _, id := range ids {
			var word []byte
			var ok bool
			word, rest = nextToken(rest)
			if *id, ok = parseID(word); !ok {
				return false
			}
		}
	}
	return len(rest) == 0
}

func parseID(word []byte) (uint64, bool) {
	if len(word) == 0 || word[0] != '#' {
		return 0, false
	}
	return parseUint(word[1:], math.MaxUint64)
}

func replyLength(word []byte, limit int) (int, error) {
	n, ok := parseUint(word, math.MaxUint64)
	switch {
	case !ok:
		return 0, ErrReply
	case n > uint64(max(limit, 0)):
		return 0, ErrReplyLength
	}
	return int(n), nil
}
