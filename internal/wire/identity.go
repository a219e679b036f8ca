package wire

import (
	"fmt"
	"strconv"
)

// AppendIdentity asks for a ReplyIdentity.
func (d Dialect) AppendIdentity(dst []byte) []byte { return appendLine(dst, "identity") }

// FormatIdentity returns the text of an identity: 16 hexadecimal digits, or "" for 0, which is none.
func FormatIdentity(id uint64) string {
	if id == 0 {
		return ""
	}
	return fmt.Sprintf("%016x", id)
}

// parseIdentity parses "DATABASE [PROCESS [sharded]]". Later releases may add words.
func (r *Reply) parseIdentity() bool {
	w := words{dialect: Memcache, rest: r.Rest}
	var err error
	r.ID, err = strconv.ParseUint(string(w.next()), 16, 64)
	if process := w.next(); err == nil && len(process) > 0 {
		r.Number, err = strconv.ParseUint(string(process), 16, 64)
		r.Data = w.next()
	}
	return err == nil
}
