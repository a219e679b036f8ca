// Package binread reads the fields of a binary record: bytes, unsigned varints and
// byte strings. A parser reads all fields and checks for an error once, at the end.
package binread

import (
	"encoding/binary"
	"math/bits"
)

// A Reader takes fields from the front of Rest. A field that is truncated or malformed
// sets Bad and empties Rest, so that all later fields are zero.
type Reader struct {
	Rest []byte
	Bad  bool // a parser may also set it, for a value that it rejects
}

// More reports whether bytes remain and there has been no error.
func (r *Reader) More() bool { return !r.Bad && len(r.Rest) > 0 }

// Byte takes one byte.
func (r *Reader) Byte() byte {
	b := r.Bytes(1)
	if b == nil {
		return 0
	}
	return b[0]
}

// Uvarint takes an unsigned varint.
func (r *Reader) Uvarint() uint64 {
	if len(r.Rest) > 0 && r.Rest[0] < 0x80 {
		n := r.Rest[0]
		r.Rest = r.Rest[1:]
		return uint64(n)
	}
	if len(r.Rest) >= 8 { // up to 8 bytes need no loop
		x := binary.LittleEndian.Uint64(r.Rest)
		if ends := ^x & 0x8080808080808080; ends != 0 {
			r.Rest = r.Rest[bits.TrailingZeros64(ends)/8+1:]
			x &= ends ^ (ends - 1)
			x = x&0x007f007f007f007f | x&0x7f007f007f007f00>>1
			x = x&0x00003fff00003fff | x&0x3fff00003fff0000>>2
			return x&0x000000000fffffff | x&0x0fffffff00000000>>4
		}
	}
	n, k := binary.Uvarint(r.Rest)
	if k <= 0 {
		r.Bad, r.Rest = true, nil
		return 0
	}
	r.Rest = r.Rest[k:]
	return n
}

// Bytes takes n bytes without copying them, or returns nil if there are fewer.
func (r *Reader) Bytes(n uint64) []byte {
	if n > uint64(len(r.Rest)) {
		r.Bad, r.Rest = true, nil
		return nil
	}
	b := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return b
}

// UvarintSize returns the length of v as an unsigned varint.
func UvarintSize(v uint64) int { return (bits.Len64(v|1) + 6) / 7 }
