package wire

import (
	"bytes"
	"encoding/base64"
	"math"
	"slices"
	"strconv"
)

// The errors of watch and position (docs/protocol.md#watch).
const (
	ErrWatchUsage = "CLIENT_ERROR usage: watch {all, prefix PREFIX, key KEY} [after POSITION]"
	ErrWatchNoLog = "SERVER_ERROR watch needs a log"
	ErrCompacted  = "CLIENT_ERROR the position is not in the log"
)

// memcachedWatchers are the arguments of memcached's watch, which streams its server log.
var memcachedWatchers = []string{
	"", "rawcmds", "evictions", "fetchers", "mutations", "deletions", "sysevents", "connevents",
	"proxyreqs", "proxyevents", "proxyuser",
}

// parseWatch parses "all|prefix PREFIX|key KEY [after POSITION] [b]". Unlike other requests of
// Weensy it rejects extra words, because an ignored position would skip changes.
func (w *words) parseWatch(r *Request) {
	switch scope := w.next(); {
	case isWord(scope, "all"):
	case isWord(scope, "log"):
		w.parseWatchLog(r)
		return
	case isWord(scope, "prefix"):
		r.Arg = w.next()
		w.bad = len(r.Arg) == 0
	case isWord(scope, "key"):
		r.Op, r.Arg = WatchKey, w.next()
		w.bad = len(r.Arg) == 0
	case slices.Contains(memcachedWatchers, string(scope)):
		r.fail(ErrUnknown)
		return
	default:
		w.bad = true
	}
	word := w.next()
	if isWord(word, "after") {
		r.Delta, r.Compare = 1, w.number(math.MaxUint64)
		word = w.next()
	}
	if !w.endWithArg(r, word) {
		r.fail(ErrWatchUsage)
	}
}

// endWithArg checks the key or prefix in r.Arg, and decodes it if word is "b". It reports whether
// the request is valid and ends there.
func (w *words) endWithArg(r *Request, word []byte) bool {
	switch {
	case len(r.Arg) == 0:
	case isWord(word, "b"):
		r.Arg, word = w.decodeKey(r.keybuf[:0], r.Arg), w.next()
	case CheckKey(w.dialect, r.Arg) != nil:
		w.bad = true
	}
	return !w.bad && len(word) == 0
}

// decodeKey appends the key that word holds in base64.
func (w *words) decodeKey(dst, word []byte) []byte {
	key, err := base64.StdEncoding.AppendDecode(dst, word)
	w.bad = w.bad || err != nil || len(key) == 0 || len(key) > MaxKeyLen
	return key
}

// AppendWatch asks for the changes of the keys that begin with prefix, or of that one key if exact.
// It may hold any bytes, up to MaxKeyLen. With a nil position the watch starts now.
func (d Dialect) AppendWatch(dst []byte, prefix string, exact bool, after *uint64) []byte {
	switch {
	case exact:
		dst = append(dst, "watch key"...)
	case prefix != "":
		dst = append(dst, "watch prefix"...)
	default:
		dst = append(dst, "watch all"...)
	}
	end := "\r\n"
	if prefix != "" {
		dst, end = appendAnyKey(dst, []byte(prefix))
	}
	if after != nil {
		dst = appendNumber(append(dst, " after"...), *after)
	}
	return append(dst, end...)
}

// AppendPosition asks for a ReplyPosition.
func (d Dialect) AppendPosition(dst []byte) []byte { return appendLine(dst, "position") }

// appendAnyKey appends a space and the key, in base64 if it has spaces or control characters or
// would make the line look like HTTP. It also returns what must end the line.
func appendAnyKey(dst, key []byte) (line []byte, end string) {
	if dst = append(dst, ' '); CheckKey(Weensy, key) != nil || beginsLikeHTTP(key) {
		return base64.StdEncoding.AppendEncode(dst, key), " b\r\n"
	}
	return append(dst, key...), "\r\n"
}

// AppendPut appends the line of a change that stores an item: PUT KEY FLAGS EXPIRY_MS LEN CAS [b].
// The value and a line end must follow.
func AppendPut(dst, key []byte, flags uint32, expiry int64, length int, cas uint64) []byte {
	dst, end := appendAnyKey(append(dst, "PUT"...), key)
	dst = strconv.AppendInt(append(appendNumber(dst, uint64(flags)), ' '), expiry, 10)
	return append(appendNumber(appendNumber(dst, uint64(length)), cas), end...)
}

// AppendRemoval appends the line of a change that deletes an item: DELETE KEY [b].
func AppendRemoval(dst, key []byte) []byte {
	dst, end := appendAnyKey(append(dst, "DELETE"...), key)
	return append(dst, end...)
}

// AppendStopped appends the last line of a watch: STOPPED POSITION REASON.
func AppendStopped(dst []byte, position uint64, reason string) []byte {
	return appendLine(appendNumber(append(dst, "STOPPED"...), position), " ", reason)
}

// parseUsualChange is parseLine for the two lines of an event that stores an item, which a watcher receives at
// a high rate. If ok is false, r is unchanged.
func (r *Reply) parseUsualChange(line []byte, limit int) (length int, ok bool) {
	if position, rest := cutNumber(line, "EVENT "); position >= 0 {
		count, rest := cutNumber(rest, " ")
		if count <= 0 || len(rest) > 0 {
			return 0, false
		}
		*r = Reply{}
		r.Kind, r.Line, r.Rest = ReplyEvent, line, line[len("EVENT "):]
		r.ID, r.Number = uint64(position), uint64(count)
		return 0, true
	}
	fields, isPut := bytes.CutPrefix(line, []byte("PUT "))
	if !isPut {
		return 0, false
	}
	key, rest := nextToken(fields)
	flags, rest := cutNumber(rest, " ")
	expiry, rest := cutNumber(rest, " ")
	size, rest := cutNumber(rest, " ")
	cas, rest := cutNumber(rest, " ") // an earlier failure has left nothing to cut
	if cas < 0 || len(rest) > 0 || flags > math.MaxUint32 || size > int64(limit) || CheckKey(Memcache, key) != nil {
		return 0, false
	}
	*r = Reply{}
	r.Kind, r.Line, r.Rest = ReplyPut, line, fields
	r.Key, r.Flags, r.TTL, r.CAS = key, uint32(flags), expiry, uint64(cas)
	return int(size), true
}

// parseWatch parses what follows the first word, and returns the length of the data block.
func (r *Reply) parseWatch(limit int) (length int, err error) {
	w := words{dialect: Memcache, rest: r.Rest}
	switch r.Kind {
	case ReplyPosition, ReplyWatching, ReplyProgress:
		r.ID = w.number(math.MaxUint64)
	case ReplyEvent:
		r.ID, r.Number = w.number(math.MaxUint64), w.number(math.MaxUint64)
		w.bad = w.bad || r.Number == 0
	case ReplyPut:
		key := w.next()
		r.Flags, r.TTL = uint32(w.number(math.MaxUint32)), int64(w.number(math.MaxInt64))
		length, err = replyLength(w.next(), limit)
		r.CAS = w.number(math.MaxUint64)
		r.Key = w.anyKey(key)
	case ReplyDelete:
		r.Key = w.anyKey(w.next())
	case ReplyStopped:
		r.ID, r.Data = w.number(math.MaxUint64), w.name()
	}
	if err == nil && (w.bad || len(w.next()) > 0) {
		err = ErrReply
	}
	return length, err
}

// anyKey returns the key that word stands for: it is base64 if only the word b is left.
func (w *words) anyKey(word []byte) []byte {
	if string(w.rest) == " b" {
		w.rest = nil
		return w.decodeKey(nil, word)
	}
	w.bad = w.bad || CheckKey(Memcache, word) != nil
	return word
}
