package textio

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// BOM is the byte order mark in UTF-8. Concatenated files have one at the start of a line.
const BOM = "\uFEFF"

var errUTF16 = errors.New("invalid UTF-16 after a UTF-16 byte order mark: save the file as UTF-8")

// NewReader drops a leading byte order mark, and converts UTF-16 that has one, as
// Windows PowerShell writes it, to UTF-8. Malformed UTF-16 is an error, never a
// replacement character. All other input passes unchanged.
func NewReader(r io.Reader) io.Reader { return &decoder{in: bufio.NewReader(r)} }

type decoder struct {
	in      *bufio.Reader
	started bool
	order   binary.ByteOrder // nil unless the input is UTF-16
	decoded bytes.Buffer
	err     error // returned after decoded
}

func (d *decoder) Read(b []byte) (int, error) {
	if !d.started {
		d.started, d.err = true, d.readMark()
	}
	if d.order == nil && d.err == nil {
		return d.in.Read(b)
	}
	for d.err == nil && (d.decoded.Len() == 0 || d.in.Buffered() >= 4) {
		d.err = d.decodeRune()
	}
	if d.decoded.Len() == 0 {
		return 0, d.err
	}
	return d.decoded.Read(b)
}

func (d *decoder) readMark() error {
	if first, err := d.in.Peek(1); err != nil || first[0] < utf8.RuneSelf {
		return err // without waiting for more of a slow pipe
	}
	head, err := d.in.Peek(len(BOM))
	switch {
	case err != nil && err != io.EOF:
		return err
	case string(head) == BOM:
		d.in.Discard(len(BOM))
	case bytes.HasPrefix(head, []byte{0xff, 0xfe}):
		d.order = binary.LittleEndian
		d.in.Discard(2)
	case bytes.HasPrefix(head, []byte{0xfe, 0xff}):
		d.order = binary.BigEndian
		d.in.Discard(2)
	}
	return nil
}

func (d *decoder) decodeRune() error {
	r, err := d.readUnit()
	if err != nil {
		return err
	}
	if utf16.IsSurrogate(r) {
		low, err := d.readUnit()
		if err != nil && err != io.EOF {
			return err
		}
		if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
			return errUTF16
		}
	}
	d.decoded.WriteRune(r)
	return nil
}

func (d *decoder) readUnit() (rune, error) {
	b, err := d.in.Peek(2)
	if err == io.EOF && len(b) == 1 {
		err = errUTF16
	}
	if err != nil {
		return 0, err
	}
	unit := d.order.Uint16(b)
	d.in.Discard(2)
	return rune(unit), nil
}
