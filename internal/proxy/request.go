package proxy

import (
	"bytes"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/base/stamp"
	"weensydb/internal/clients/repeat"
	"weensydb/internal/wire"
)

// A request is one of a client, in the form for a node.
type request struct {
	batch  *batch
	data   []byte // for a local request, its reply
	kind   kind
	hides  hiding
	opcode byte // of a binary request, as the client has sent it

	manyKeys bool // it can have effects on any number of keys, and so on several shards
	misreads bool // libmemcached would report an error in reply to it as a miss
	fetches  bool // its reply shows an item, which a repetition reads again
	lists    bool // it fetches items of any slot
	trails   bool // it follows the last write of its batch

	mode  stamp.Mode
	index uint16
	slot  uint16       // of its only key, or noSlot
	stamp *stamp.Stamp // of its batch, or nil; see stamps.go

	login *credentials // of a set that may be a login
}

const noSlot = slot.Count

// A kind says what the proxy may do with a request.
type kind uint8

const (
	local kind = iota // the proxy answers it
	read              // it may be repeated
	claim             // it is an mg, which can win the right to renew an item; only that reply says so
	write
	stateful // it needs a connection of its own
)

// A hiding says which replies the client of a quiet request does not expect.
type hiding uint8

const (
	hideNothing hiding = iota
	hideMiss
	hideSuccess
	hideAll
)

func (q request) hasEffects() bool { return q.kind == claim || q.kind == write }
func (q request) writes() bool     { return q.kind == write }
func (q request) spreads() bool    { return q.manyKeys }
func (q request) quiet() bool      { return q.hides != hideNothing }
func (q request) mayLogIn() bool   { return q.login != nil }
func (q request) stamped() bool    { return q.stamp != nil }
func (q request) cancels() bool    { return q.stamped() && q.mode == stamp.Cancel }
func (q request) quietWrite() bool { return q.writes() && q.quiet() }
func (q request) deserted() bool   { return q.batch.session.deserted }

// pooledStats are the arguments of stats whose reply does not depend on the connection.
var pooledStats = []string{"", "settings", "items", "slabs", "sizes"}

func kindOf(r *wire.Request) kind {
	switch class := repeat.OfRequest(r); {
	case !isPooled(r):
		return stateful
	case class == repeat.Read:
		return read
	case class == repeat.Claim:
		return claim
	}
	return write
}

// isPooled reports whether r can use any connection.
func isPooled(r *wire.Request) bool {
	switch r.Op {
	case wire.Get, wire.MetaGet, wire.MetaNoop, wire.MetaDebug, wire.List, wire.Version, wire.Verbosity,
		wire.Set, wire.Add, wire.Replace, wire.Append, wire.Prepend, wire.CAS, wire.Delete, wire.Incr, wire.Decr,
		wire.Touch, wire.Exchange, wire.FlushAll, wire.MetaSet, wire.MetaDelete, wire.MetaArith:
		return true
	}
	return r.Op == wire.Stats && slices.Contains(pooledStats, string(r.Arg))
}

// newRequest returns the request that r was parsed from. It changes the data of a quiet one, unless that is stateful.
func newRequest(d wire.Dialect, r *wire.Request, data []byte) request {
	q := request{data: data, kind: kindOf(r)}
	q.manyKeys = r.Op == wire.FlushAll || r.Touch && len(r.Keys) > 0
	q.lists = r.Op == wire.List
	q.fetches = q.lists || r.Op == wire.Get || r.Op == wire.MetaGet || r.Op == wire.MetaDebug
	q.slot = noSlot
	if len(r.Key) > 0 && len(r.Keys)+len(r.Key2) == 0 {
		q.slot = uint16(slot.Of(r.Key))
	}
	quiet := r.NoReply || r.Meta.Quiet
	switch {
	case q.kind == stateful:
		return q
	case d == wire.Binary:
		q.opcode = data[1]
		data[1], quiet = loudOpcode(q.opcode)
		q.misreads = slices.Contains(keyedGets, data[1])
		data[backend.RelayMark] = 0
		if quiet && q.writes() && r.Op != wire.Get {
			data[backend.RelayMark] = 1
		}
	case r.NoReply && !removeNoReply(r, data):
		return request{kind: stateful}
	case r.Meta.Quiet:
		removeQuietFlag(r.Meta.Tokens)
	default:
		q.misreads = r.Op == wire.Get
	}
	switch {
	case !quiet:
	case r.NoReply:
		q.hides = hideAll
	case r.Op == wire.Get, r.Op == wire.MetaGet:
		q.hides = hideMiss
	default:
		q.hides = hideSuccess
	}
	return q
}

// removeQuietFlag overwrites the flag q of a meta request with spaces.
func removeQuietFlag(flags []byte) {
	for flag := range bytes.SplitSeq(flags, []byte(" ")) {
		if len(flag) > 0 && flag[0] == 'q' {
			blank(flag)
		}
	}
}

// removeNoReply overwrites the last word of a classic request with spaces. It reports false and changes nothing if that
// word is also the key, or if the server might find another noreply.
func removeNoReply(r *wire.Request, data []byte) bool {
	const word, maxWords = " noreply", 16 // the server looks at a few more
	line := bytes.TrimRight(data[:bytes.IndexByte(data, '\n')], " \r")
	rest, found := bytes.CutSuffix(line, []byte(word))
	rest = bytes.TrimRight(rest, " ")
	spaces := bytes.Count(rest, []byte(" "))
	isKey := len(r.Key) > 0 && spaces == 0
	if !found || isKey || spaces > maxWords || bytes.HasSuffix(rest, []byte(word)) {
		return false
	}
	blank(line[len(rest):])
	return true
}

func blank(word []byte) {
	for i := range word {
		word[i] = ' '
	}
}
