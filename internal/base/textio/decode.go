package textio

import (
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// BOM is the byte order mark in UTF-8. Concatenated files have one at the start of a line.
const BOM = "\uFEFF"

// NewReader drops a leading byte order mark, and converts UTF-16 that has one, as Windows PowerShell writes it, to
// UTF-8. All other input passes unchanged. The first read waits for three bytes, or for the end of the input.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}
