package textconn

import (
	"bytes"
	"net/url"
	"strconv"

	"weensydb/internal/wire"
)

// maxDumpedKey allows for binary keys, which memcached lists in base64.
const maxDumpedKey = (wire.MaxKeyLen + 2) / 3 * 4

// KeysRequest returns the request for the keys with a prefix. The caller filters the reply, because memcached lists all
// keys, and WeensyDB those that match as much of the prefix as fits into a key.
func (c *Conn) KeysRequest(prefix string) []byte {
	if !c.IsWeensyDB() {
		return c.Dialect.AppendMetaDump(nil)
	}
	return c.Dialect.AppendKeys(nil, prefix[:min(len(prefix), wire.MaxKeyLen)])
}

// ListedKey returns the key in a line of that reply, and the bytes of memory that its item takes. A line of a dump is
// "key=a%20b exp=-1 ... size=63 flags=0".
func ListedKey(r *wire.Reply) (key string, size int, err error) {
	if r.Kind == wire.ReplyKey {
		return string(r.Key), int(r.Number), nil
	}
	for field := range bytes.FieldsSeq(r.Line) {
		if value, ok := bytes.CutPrefix(field, []byte("key=")); ok && err == nil {
			key, err = url.PathUnescape(string(value))
		}
		if value, ok := bytes.CutPrefix(field, []byte("size=")); ok && err == nil {
			size, err = strconv.Atoi(string(value))
		}
	}
	if err != nil || key == "" || len(key) > maxDumpedKey || size < 0 {
		return "", 0, wire.ErrReply
	}
	return key, size, nil
}
