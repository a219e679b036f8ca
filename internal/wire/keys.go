package wire

import "math"

// ErrKeysUsage is the error of keys (docs/protocol.md#listing-keys).
const ErrKeysUsage = "CLIENT_ERROR usage: keys {all, prefix PREFIX}"

// parseKeys parses "all" or "prefix PREFIX [b]". Like watch, it rejects extra words.
func (w *words) parseKeys(r *Request) {
	switch scope := w.next(); {
	case isWord(scope, "all"):
	case isWord(scope, "prefix"):
		r.Arg = w.next()
		w.bad = len(r.Arg) == 0
	default:
		w.bad = true
	}
	if !w.endWithArg(r, w.next()) {
		r.fail(ErrKeysUsage)
	}
}

// AppendKeys asks for the keys that begin with prefix, which may hold any bytes, up to MaxKeyLen.
func (d Dialect) AppendKeys(dst []byte, prefix string) []byte {
	if prefix == "" {
		return appendLine(dst, "keys all")
	}
	dst, end := appendAnyKey(append(dst, "keys prefix"...), []byte(prefix))
	return append(dst, end...)
}

// AppendKey appends one line of the reply to keys: KEY KEY SIZE [b].
func AppendKey(dst, key []byte, size int) []byte {
	dst, end := appendAnyKey(append(dst, "KEY"...), key)
	return append(appendNumber(dst, uint64(size)), end...)
}

// parseKey parses what follows KEY, and reports whether it is valid.
func (r *Reply) parseKey() bool {
	w := words{dialect: Memcache, rest: r.Rest}
	key := w.next()
	r.Number = w.number(math.MaxInt32)
	r.Key = w.anyKey(key)
	return !w.bad && len(w.next()) == 0
}
