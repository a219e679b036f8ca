package sim

import (
	"bytes"
	"slices"
)

// A sparse is the content of a file. Zeros that are written at its end take no memory,
// because a log fills each new segment with them.
type sparse struct {
	head []byte // the rest is zeros
	size int64
}

// zeros is never written.
var zeros [1 << 20]byte

// isZeros reports whether b is a prefix of zeros.
func isZeros(b []byte) bool { return bytes.HasPrefix(zeros[:], b) }

// put writes data, and extends the content if needed.
func (s *sparse) put(at int64, data []byte) {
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

// read fills b, or as much of it as the content has, and returns the number of bytes.
func (s *sparse) read(b []byte, at int64) int {
	b = b[:min(int64(len(b)), max(0, s.size-at))]
	copied := copy(b, s.head[min(at, int64(len(s.head))):])
	clear(b[copied:])
	return len(b)
}

func (s *sparse) clone() sparse { return sparse{slices.Clone(s.head), s.size} }

// bytes returns a copy of the whole content.
func (s *sparse) bytes() []byte {
	return append(slices.Clone(s.head), make([]byte, int(s.size)-len(s.head))...)
}
