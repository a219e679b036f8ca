package textio

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Line replaces with Go escapes, such as \n and \x1b, everything that could command a
// terminal, start a line or reorder one. Text in any script is unchanged.
func Line(s string) string { return escape(s, false) }

// Lines is like Line, but keeps tabs, LF and CRLF.
func Lines(s string) string { return escape(s, true) }

// Name formats a key or another name for a listing: unchanged if that is safe and
// unambiguous, otherwise as a double-quoted Go string.
func Name(s string) string {
	looksQuoted := strings.HasPrefix(s, `"`) && strings.Contains(s, `\`)
	if !looksQuoted && Line(s) == s {
		return s
	}
	return strconv.QuoteToGraphic(s)
}

func escape(s string, keepLayout bool) string {
	var out strings.Builder
	copied := 0
	for i := 0; i < len(s); {
		r, n := utf8.DecodeRuneInString(s[i:])
		layout := r == '\t' || r == '\n' || strings.HasPrefix(s[i:], "\r\n")
		if r == utf8.RuneError && n == 1 || isControl(r) && !(keepLayout && layout) {
			out.WriteString(s[copied:i])
			out.WriteString(strings.Trim(strconv.Quote(s[i:i+n]), `"`))
			copied = i + n
		}
		i += n
	}
	return out.String() + s[copied:]
}

// isControl covers C0, DEL, C1, the line and paragraph separators, and the
// bidirectional embeddings, overrides and isolates.
func isControl(r rune) bool {
	return unicode.IsControl(r) || 0x2028 <= r && r <= 0x202e || 0x2066 <= r && r <= 0x2069
}

// Excerpt is Line, shortened to about limit bytes. It omits the middle, because an
// error message names the place first and the reason last.
func Excerpt(s string, limit int) string { return shorten(Line(shorten(s, limit)), limit) }

func shorten(s string, limit int) string {
	const gap = " [...] "
	if len(s) <= limit+len(gap) {
		return s
	}
	head, tail := limit/2, len(s)-limit/2
	for range utf8.UTFMax - 1 {
		if head > 0 && !utf8.RuneStart(s[head]) {
			head--
		}
		if tail < len(s) && !utf8.RuneStart(s[tail]) {
			tail++
		}
	}
	return s[:head] + gap + s[tail:]
}

// JSONWriter escapes the bidirectional controls that encoding/json leaves in strings.
// The decoded values stay the same. Each write must consist of whole characters.
type JSONWriter struct{ io.Writer }

// Write implements io.Writer.
func (w JSONWriter) Write(text []byte) (int, error) {
	safe := text
	if bytes.IndexByte(text, 0xe2) >= 0 { // starts each of them
		safe = make([]byte, 0, len(text))
		for _, r := range string(text) {
			if r > unicode.MaxASCII && isControl(r) {
				safe = fmt.Appendf(safe, `\u%04x`, r)
			} else {
				safe = utf8.AppendRune(safe, r)
			}
		}
	}
	if _, err := w.Writer.Write(safe); err != nil {
		return 0, err
	}
	return len(text), nil
}

// NewJSONEncoder returns an encoder that writes through a JSONWriter, and leaves <, > and & unchanged.
func NewJSONEncoder(out io.Writer) *json.Encoder {
	encoder := json.NewEncoder(JSONWriter{out})
	encoder.SetEscapeHTML(false)
	return encoder
}
