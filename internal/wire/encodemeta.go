package wire

import "strconv"

// The meta requests of a client, and its transactions. A key may have any 1 to MaxKeyLen bytes, and a name
// must have passed CheckKey. But for the transactions they are for Memcache only.

// appendMeta appends the start of a request whose flags follow its key.
func appendMeta(dst []byte, word, key string) []byte {
	dst, flag := AppendMetaKey(dst, word, key)
	return append(dst, flag...)
}

// fetched are the flags for all that a reply can tell of an item.
const fetched = fetchedFlags + "\r\n"

// AppendFetch asks for the item of key: its value, client flags, CAS token and
// seconds to live. The reply is ReplyMetaValue or ReplyMetaMiss.
func (d Dialect) AppendFetch(dst []byte, key string) []byte {
	return append(appendMeta(dst, "mg ", key), fetched...)
}

// AppendFetchToken asks only for the CAS token of key. The reply is ReplyMetaHeader or ReplyMetaMiss.
func (d Dialect) AppendFetchToken(dst []byte, key string) []byte {
	return appendLine(appendMeta(dst, "mg ", key), " c")
}

// AppendPeek is AppendFetch without counting as an access.
func (d Dialect) AppendPeek(dst []byte, key string) []byte {
	return append(appendMeta(dst, "mg ", key), " u"+fetched...)
}

// AppendFetchTouch is AppendFetch with a new expiry, which the reply tells.
func (d Dialect) AppendFetchTouch(dst []byte, key string, exptime int64) []byte {
	dst = append(appendMeta(dst, "mg ", key), " T"...)
	return append(strconv.AppendInt(dst, exptime, 10), fetched...)
}

// AppendClaim is AppendFetch with the recache flags N and R. A recache of 0 omits R.
func (d Dialect) AppendClaim(dst []byte, key string, vivify, recache int64) []byte {
	dst = strconv.AppendInt(append(appendMeta(dst, "mg ", key), " N"...), vivify, 10)
	if recache != 0 {
		dst = strconv.AppendInt(append(dst, " R"...), recache, 10)
	}
	return append(dst, fetched...)
}

// AppendInvalidate marks key stale if its CAS token is compare. An exptime of 0 keeps its expiry.
func (d Dialect) AppendInvalidate(dst []byte, key string, compare uint64, exptime int64) []byte {
	dst = strconv.AppendUint(append(appendMeta(dst, "md ", key), " I C"...), compare, 10)
	if exptime != 0 {
		dst = strconv.AppendInt(append(dst, " T"...), exptime, 10)
	}
	return append(dst, "\r\n"...)
}

// AppendIncrOrAdd increments key, or creates it with initial and exptime. The reply is ReplyMetaValue.
func (d Dialect) AppendIncrOrAdd(dst []byte, key string, delta, initial uint64, exptime int64) []byte {
	dst = strconv.AppendInt(append(appendMeta(dst, "ma ", key), " N"...), exptime, 10)
	dst = strconv.AppendUint(append(dst, " J"...), initial, 10)
	return append(strconv.AppendUint(append(dst, " D"...), delta, 10), " v\r\n"...)
}

// Store says how an ms stores a value.
type Store struct {
	Mode       byte   // 0: whatever is there; E: if the key is missing; R: if it is there; A: behind what is there
	HasCompare bool   // only if the CAS token is Compare
	Compare    uint64 //
	Flags      uint32 // the client's
	Exptime    int64  // seconds, or a Unix time if above 30 days; 0: never
	Token      uint64 // the CAS token that the item gets; 0: a new one
	KeepTTL    bool   // Exptime applies only if the key is missing
}

// AppendStore stores value at key. The reply is ReplyMetaHeader, or says which
// condition has failed: ReplyMetaNotStored, ReplyMetaExists, ReplyMetaNotFound.
func (d Dialect) AppendStore(dst []byte, key string, value []byte, s Store) []byte {
	dst, flag := AppendMetaKey(dst, "ms ", key)
	dst = append(appendNumber(dst, uint64(len(value))), flag...)
	if s.Mode != 0 {
		dst = append(dst, ' ', 'M', s.Mode)
	}
	if s.HasCompare {
		dst = strconv.AppendUint(append(dst, " C"...), s.Compare, 10)
	}
	if s.Flags != 0 {
		dst = strconv.AppendUint(append(dst, " F"...), uint64(s.Flags), 10)
	}
	if s.Exptime != 0 {
		dst = strconv.AppendInt(append(dst, " T"...), s.Exptime, 10)
	}
	if s.KeepTTL {
		dst = append(dst, " K"...)
	}
	if s.Token != 0 {
		dst = strconv.AppendUint(append(dst, " E"...), s.Token, 10)
	}
	return d.appendBody(append(dst, "\r\n"...), value)
}

// AppendCompareDelete deletes key if its CAS token is compare.
func (d Dialect) AppendCompareDelete(dst []byte, key string, compare uint64) []byte {
	dst = append(appendMeta(dst, "md ", key), " C"...)
	return append(strconv.AppendUint(dst, compare, 10), "\r\n"...)
}

// AppendExpect changes nothing, but fails unless the CAS token of key is compare:
// it appends no bytes to the value and keeps the token. For transactions.
func (d Dialect) AppendExpect(dst []byte, key string, compare uint64) []byte {
	return d.AppendStore(dst, key, nil, Store{Mode: 'A', HasCompare: true, Compare: compare, Token: compare})
}

// AppendExpectNone fails unless key is missing. It is two requests, which add an
// item and delete it: only within a transaction does nobody see that.
func (d Dialect) AppendExpectNone(dst []byte, key string) []byte {
	dst = d.AppendStore(dst, key, nil, Store{Mode: 'E'})
	return appendLine(appendMeta(dst, "md ", key))
}

// AppendNoop asks for ReplyMetaNoop, and nothing else.
func (d Dialect) AppendNoop(dst []byte) []byte { return appendLine(dst, "mn") }

// AppendBegin begins a transaction: what follows up to AppendCommit happens at
// one instant, or nothing of it does. The reply is ReplyOK, and that of each
// request after it ReplyQueued.
func (d Dialect) AppendBegin(dst []byte) []byte { return appendLine(dst, "begin") }

// AppendCommit ends a transaction. The replies of all its requests come, in their
// order, and then ReplyCommitted; or ReplyAborted alone.
func (d Dialect) AppendCommit(dst []byte) []byte { return appendLine(dst, "commit") }

// AppendCommitOnce is AppendCommit with a request ID: a repetition gets the result of the first attempt.
func (d Dialect) AppendCommitOnce(dst []byte, id string) []byte {
	return appendLine(dst, "commit_once ", id)
}

// AppendAbort ends a transaction of which nothing happens.
func (d Dialect) AppendAbort(dst []byte) []byte { return appendLine(dst, "abort") }

// AppendPrepare ends a transaction that is to wait, under a name, until it is committed or
// aborted. The replies are those of AppendCommit, with ReplyPrepared at the end; or that
// alone, if the same was prepared before.
func (d Dialect) AppendPrepare(dst []byte, name string) []byte {
	return appendLine(dst, "prepare ", name)
}

// AppendCommitPrepared lets a prepared transaction happen. The reply is ReplyCommitted, also
// if it has happened before.
func (d Dialect) AppendCommitPrepared(dst []byte, name string) []byte {
	return appendLine(dst, "commit ", name)
}

// AppendAbortPrepared ends a prepared transaction of which nothing happens. The reply is
// ReplyOK, or ReplyCommitted if that is too late.
func (d Dialect) AppendAbortPrepared(dst []byte, name string) []byte {
	return appendLine(dst, "abort ", name)
}

// AppendNoWait asks that a request of this connection be answered at once if a prepared
// transaction holds its key, lest it keep those behind it waiting. The reply is ReplyOK.
func (d Dialect) AppendNoWait(dst []byte) []byte { return appendLine(dst, "nowait") }

// AppendProtocol asks a WeensyDB server to use another Dialect for the rest of the connection.
func (d Dialect) AppendProtocol(dst []byte, to Dialect) []byte {
	return appendLine(dst, "protocol "+to.String())
}

// AppendListPrepared asks for a ReplyHeld for each key that a prepared transaction holds, or
// one for a transaction that holds none, and ReplyEnd.
func (d Dialect) AppendListPrepared(dst []byte) []byte { return appendLine(dst, "prepared") }
