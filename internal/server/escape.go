package server

import "strings"

// escape percent-encodes "%" and every byte that is not a visible ASCII character, so that
// text from a client is one word of a reply and cannot command a terminal.
func escape(text string) string {
	const hex = "0123456789ABCDEF"
	var b strings.Builder
	for _, c := range []byte(text) {
		if c <= ' ' || c >= 0x7f || c == '%' {
			b.Write([]byte{'%', hex[c>>4], hex[c&15]})
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// escapeIfUnsafe escapes only keys with a space or a control character. It is for replies in
// memcached's formats, whose readers send the keys back as they are.
func escapeIfUnsafe(key string) string {
	if strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r == 0x7f }) {
		return escape(key)
	}
	return key
}
