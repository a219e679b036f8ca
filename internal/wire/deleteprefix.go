package wire

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
)

// ErrDeletePrefixUsage is the error of a malformed delete_prefix (docs/protocol.md#deleting-by-prefix).
const ErrDeletePrefixUsage = "CLIENT_ERROR usage: delete_prefix PREFIX [b] [noreply]"

// parseDeletePrefix rejects extra words on both listeners, since a misread request would destroy
// data. For the same reason, a lone "noreply" counts as an empty prefix.
func (w *words) parseDeletePrefix(r *Request) {
	r.Arg = w.next()
	word := w.next()
	if isWord(word, "b") {
		r.Arg, word = w.decodeKey(r.keybuf[:0], r.Arg), w.next()
	} else {
		w.bad = CheckKey(w.dialect, r.Arg) != nil || len(word) == 0 && isWord(r.Arg, "noreply")
	}
	if r.NoReply = isWord(word, "noreply"); r.NoReply {
		word = w.next()
	}
	if w.bad || len(word) > 0 {
		r.fail(ErrDeletePrefixUsage)
	}
}

// AppendDeletePrefix asks for a ReplyDeletedPrefix. The prefix may hold any 1 to MaxKeyLen bytes.
func (d Dialect) AppendDeletePrefix(dst []byte, prefix string) []byte {
	return appendLine(dst, "delete_prefix ", base64.StdEncoding.EncodeToString([]byte(prefix)), " b")
}

const partial = " after deleting "

// PartialError returns the error line of a delete_prefix that has deleted n items. Clients take
// the plain line to mean that nothing has changed.
func PartialError(line string, n int) string {
	if n == 0 {
		return line
	}
	return fmt.Sprint(line, partial, n)
}

// ParsePartialError is the inverse of PartialError.
func ParsePartialError(line string) (plain string, n int) {
	plain, count, _ := strings.Cut(line, partial)
	if n, err := strconv.Atoi(count); err == nil && n > 0 {
		return plain, n
	}
	return line, 0
}
