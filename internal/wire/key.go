package wire

import (
	"encoding/binary"
	"errors"
)

// What is wrong with a key that CheckKey refuses.
var (
	ErrKeyLength = errors.New("a key must have 1 to 250 bytes")
	ErrKeyBytes  = errors.New("a key must not contain white space or control characters")
)

// CheckKey reports whether key can be sent as it is in a request of d: 1 to 250
// bytes, and on Weensy none of them white space or a control character, on
// Memcache none of them a blank or a line end. (The meta flag b carries any
// bytes as base64.) The errors are ErrKeyLength and ErrKeyBytes.
func CheckKey(d Dialect, key []byte) error {
	if len(key) == 0 || len(key) > MaxKeyLen {
		return ErrKeyLength
	}
	if isPrintable(key) {
		return nil
	}
	for _, c := range key {
		switch {
		case c == ' ' || c == '\n' || c == '\r':
			return ErrKeyBytes
		case d == Weensy && (c < ' ' || c == 0x7f):
			return ErrKeyBytes
		}
	}
	return nil
}

// isPrintable reports whether key has at least 8 bytes, all from '!' to '~'. It examines 8 at a time.
func isPrintable(key []byte) bool {
	const each = 0x0101010101010101
	if len(key) < 8 {
		return false
	}
	// The lowest byte that is out of range gets its top bit from the subtraction or from the addition.
	outside := func(b []byte) uint64 {
		word := binary.LittleEndian.Uint64(b)
		return (word - each*'!') | (word + each*(0x7f-'~'))
	}
	found := outside(key[len(key)-8:])
	for ; len(key) > 8; key = key[8:] {
		found |= outside(key)
	}
	return found&(each*0x80) == 0
}
