package wire

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
)

// What can be wrong with a key or a name.
var (
	ErrKeyLength  = errors.New("a key must have 1 to 250 bytes")
	ErrKeyBytes   = errors.New("a key must not contain white space or control characters")
	ErrKeySpace   = errors.New("this request allows no spaces or line ends in it")
	ErrName       = errors.New("a name must have 1 to 250 bytes, without spaces or line ends")
	ErrKeyEncoded = errors.New("for memcached, a key with spaces, line ends or NUL must have at most 186 bytes")
)

// CheckKey reports whether key can be sent as it is in a request of d: 1 to 250
// bytes, and on Weensy none of them white space or a control character, on
// Memcache none of them a blank or a line end. (The meta flag b carries any
// bytes as base64.)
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
			return ErrKeySpace
		case d == Weensy && (c < ' ' || c == 0x7f):
			return ErrKeyBytes
		}
	}
	return nil
}

// NeedsBase64 reports whether only the meta flag b can carry key. Some versions of memcached end a line at a NUL.
func NeedsBase64[Key string | []byte](key Key) bool {
	if isPrintable([]byte(key)) {
		return false
	}
	for i := range len(key) {
		if c := key[i]; c <= ' ' && (c == ' ' || c == '\n' || c == '\r' || c == 0) {
			return true
		}
	}
	return false
}

// FitsMemcached reports whether a request to memcached can name a valid key. Its limit applies to the encoded form.
func FitsMemcached[Key string | []byte](key Key) bool {
	return base64.StdEncoding.EncodedLen(len(key)) <= MaxKeyLen || !NeedsBase64(key)
}

// AppendMetaKey appends word and any key. It also returns " b" if the request needs that flag.
func AppendMetaKey[Key string | []byte](dst []byte, word string, key Key) (request []byte, flag string) {
	if dst = append(dst, word...); NeedsBase64(key) {
		return base64.StdEncoding.AppendEncode(dst, []byte(key)), " b"
	}
	return append(dst, key...), ""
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
