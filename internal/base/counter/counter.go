// Package counter reads and writes the decimal numbers that incr and decr work on. The Table and the transactions of
// the Go API share it.
package counter

import (
	"math"
	"strconv"
)

// MaxLen is the longest value that is taken for a number, in bytes: longer than any number, with room for blanks.
const MaxLen = 64

// Parse reads a value as memcached's incr does: an unsigned decimal that
// fits 64 bits, with white space before it and anything behind white space
// after it.
func Parse(value []byte) (n uint64, ok bool) {
	i := 0
	for i < len(value) && isSpace(value[i]) {
		i++
	}
	if i < len(value) && value[i] == '+' {
		i++
	}
	start := i
	for ; i < len(value) && value[i]-'0' <= 9; i++ {
		d := uint64(value[i] - '0')
		if n > (math.MaxUint64-d)/10 {
			return 0, false
		}
		n = n*10 + d
	}
	return n, i > start && len(value) <= MaxLen && (i == len(value) || isSpace(value[i]))
}

// Format writes n over buf. A number that has become shorter than the length of the old value is padded with blanks,
// as memcached's clients know it.
func Format(buf []byte, n uint64, length int) []byte {
	digits := strconv.AppendUint(buf[:0], n, 10)
	for len(digits) < length {
		digits = append(digits, ' ')
	}
	return digits
}

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' }
