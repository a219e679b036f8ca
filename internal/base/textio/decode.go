package textio

import (
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// BOM is the byte order mark in UTF-8. Concatenated files have one at the start of a line.
const BOM = "\uFEFF"

// NewReader drops a leading byte order mark, and converts UTF-16 that has one, as Windows PowerShell writes it, to
// UTF-8. All other input passes unchanged.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, &decoder{Transformer: unicode.BOMOverride(transform.Nop)})
}

// A decoder keeps BOMOverride from waiting for three bytes if the first cannot begin a mark, because a line as short
// as "q" may be all that a person or a program sends before it expects an answer.
type decoder struct {
	transform.Transformer
	begun bool
}

func (d *decoder) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	if !d.begun && len(src) > 0 && src[0] < BOM[0] { // the marks of UTF-16 begin with higher bytes
		d.Transformer = transform.Nop
	}
	d.begun = d.begun || len(src) > 0
	return d.Transformer.Transform(dst, src, atEOF)
}
