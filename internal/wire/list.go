package wire

import (
	"bytes"
	"encoding/base64"
	"math"
	"slices"
	"strconv"
	"strings"
)

// ErrListUsage is the error of a malformed list (docs/protocol.md#listing-keys).
const ErrListUsage = "CLIENT_ERROR usage: list PREFIX [after KEY] [before KEY] [reverse] [limit N] [values] [b]"

// A Range has the arguments of list. It is documented as client.Range.
type Range struct {
	Prefix        string
	After, Before string
	Reverse       bool
	Limit         int
	KeysOnly      bool
}

// Pass makes r continue with the key that follows key in its direction. An empty key changes nothing.
func (r *Range) Pass(key string) {
	switch {
	case key == "":
	case r.Reverse:
		r.Before = key
	default:
		r.After = key
	}
}

// Has reports whether key has the prefix of r and lies between its bounds.
func (r *Range) Has(key string) bool {
	return strings.HasPrefix(key, r.Prefix) && key > r.After && (r.Before == "" || key < r.Before)
}

// Sort puts keys in the order of r.
func (r *Range) Sort(keys []string) {
	slices.Sort(keys)
	if r.Reverse {
		slices.Reverse(keys)
	}
}

// parseList takes the options in any order. Like watch, it rejects extra words.
func (w *words) parseList(r *Request) {
	var after, before []byte
	prefix, encoded := w.next(), false
	list := &Range{KeysOnly: true}
	for word := w.next(); len(word) > 0 && !w.bad; word = w.next() {
		switch {
		case isWord(word, "after") && after == nil:
			after = w.next()
			w.bad = len(after) == 0
		case isWord(word, "before") && before == nil:
			before = w.next()
			w.bad = len(before) == 0
		case isWord(word, "limit") && list.Limit == 0:
			list.Limit = int(w.number(math.MaxInt32))
			w.bad = w.bad || list.Limit == 0
		case isWord(word, "reverse"):
			list.Reverse = true
		case isWord(word, "values"):
			list.KeysOnly = false
		case isWord(word, "b"):
			encoded = true
		default:
			w.bad = true
		}
	}
	key := func(word []byte) []byte {
		if encoded && word != nil {
			return w.decodeKey(r.keybuf[:0], word)
		}
		w.bad = w.bad || word != nil && CheckKey(w.dialect, word) != nil
		return word
	}
	list.After = string(key(after))
	list.Before = string(key(before))
	if string(prefix) != "*" {
		r.Arg = key(prefix)
	}
	list.Prefix, r.Range = string(r.Arg), list
	if w.bad || len(prefix) == 0 {
		r.fail(ErrListUsage)
	}
}

// AppendList asks for a page of r, whose strings may hold any bytes, up to MaxKeyLen.
func (d Dialect) AppendList(dst []byte, r *Range) []byte {
	dst = append(dst, "list"...)
	if r.Prefix == "" {
		dst = append(dst, " *"...)
	}
	for _, arg := range [...][2]string{{" ", r.Prefix}, {" after ", r.After}, {" before ", r.Before}} {
		if arg[1] != "" {
			dst = base64.StdEncoding.AppendEncode(append(dst, arg[0]...), []byte(arg[1]))
		}
	}
	if r.Reverse {
		dst = append(dst, " reverse"...)
	}
	if r.Limit > 0 {
		dst = appendNumber(append(dst, " limit"...), uint64(min(r.Limit, math.MaxInt32)))
	}
	if !r.KeysOnly {
		dst = append(dst, " values"...)
	}
	return append(dst, " b\r\n"...)
}

// AppendListed appends a line of the reply to list: ITEM KEY FLAGS LEN CAS TTL [v] [p] [b]. With v, the value and a
// line end must follow.
func AppendListed(dst, key []byte, it *Item, withValue, isPlaceholder bool) []byte {
	dst, end := appendAnyKey(append(dst, "ITEM"...), key)
	dst = appendNumber(appendNumber(appendNumber(dst, uint64(it.Flags)), uint64(it.ValueLen)), it.CAS)
	dst = strconv.AppendInt(append(dst, ' '), it.TTL, 10)
	if withValue {
		dst = append(dst, " v"...)
	}
	if isPlaceholder {
		dst = append(dst, " p"...)
	}
	return append(dst, end...)
}

// AppendMore appends the last line of a page that others may follow: MORE [KEY [b]].
func AppendMore(dst []byte, key string) []byte {
	if key == "" {
		return appendLine(dst, "MORE")
	}
	dst, end := appendAnyKey(append(dst, "MORE"...), []byte(key))
	return append(dst, end...)
}

// parseListed parses what follows ITEM or MORE, and returns the length of the data block.
func (r *Reply) parseListed(limit int) (length int, err error) {
	w := words{dialect: Memcache, rest: r.Rest}
	key := w.next()
	if r.Kind == ReplyItem {
		r.Flags = uint32(w.number(math.MaxUint32))
		r.Number = w.number(math.MaxInt32)
		r.CAS = w.number(math.MaxUint64)
		if r.TTL = -1; !w.skip(" -1") {
			r.TTL = int64(w.number(math.MaxInt64))
		}
		if w.skip(" v") {
			r.Kind, length = ReplyItemValue, int(r.Number)
		}
		r.Placeholder = w.skip(" p")
	}
	if len(key) > 0 {
		r.Key = w.anyKey(key)
	}
	switch {
	case w.bad || len(w.rest) > 0:
		return 0, ErrReply
	case length > max(limit, 0):
		return 0, ErrReplyLength
	}
	return length, nil
}

// skip removes text from the front of the rest, and reports whether it was there.
func (w *words) skip(text string) (found bool) {
	w.rest, found = bytes.CutPrefix(w.rest, []byte(text))
	return found
}
