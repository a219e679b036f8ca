// Package sparse holds the content of a file in memory.
package sparse

import (
	"bytes"
	"slices"
)

// Content is the content of a file. Zeros that are written at its end take no memory,
// because a log fills each new segment with them. The zero value is empty.
type Content struct {
	head []byte // the rest is zeros
	size int64
}

// Of returns the Content b, which it keeps.
func Of(b []byte) Content { return Content{b, int64(len(b))} }

// zeros is never written.
var zeros [1 << 20]byte

// isZeros reports whether b is a prefix of zeros.
func isZeros(b []byte) bool { return bytes.HasPrefix(zeros[:], b) }

// Copy returns a copy of b that must not be modified. Zeros take no memory.
func Copy(b []byte) []byte {
	if isZeros(b) {
		return zeros[:len(b)]
	}
	return slices.Clone(b)
}

// Size returns the length in bytes.
func (s *Content) Size() int64 { return s.size }

// Put writes data, and extends the content if needed.
func (s *Content) Put(at int64, data []byte) {
	end := at + int64(len(data))
	s.size = max(s.size, end)
	if at >= int64(len(s.head)) && isZeros(data) {
		return
	}
	if short := int(end) - len(s.head); short > 0 {
		if short > cap(s.head)-len(s.head) {
			s.head = slices.Grow(s.head, max(short, len(s.head))) // append grows a large file by a quarter only
		}
		s.head = append(s.head, make([]byte, short)...)
	}
	copy(s.head[at:], data)
}

// Read fills b, or as much of it as the content has, and returns the number of bytes.
func (s *Content) Read(b []byte, at int64) int {
	b = b[:min(int64(len(b)), max(0, s.size-at))]
	copied := copy(b, s.head[min(at, int64(len(s.head))):])
	clear(b[copied:])
	return len(b)
}

// Clone returns an independent copy.
func (s *Content) Clone() Content { return Content{slices.Clone(s.head), s.size} }

// Bytes returns a copy of the whole content.
func (s *Content) Bytes() []byte {
	return append(slices.Clone(s.head), make([]byte, int(s.size)-len(s.head))...)
}
