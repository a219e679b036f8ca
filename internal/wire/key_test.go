package wire

import (
	"bytes"
	"testing"
)

// TestCheckKey puts every byte at every position of keys that are checked in words, in bytes or in both.
func TestCheckKey(t *testing.T) {
	for _, filler := range []byte{'!', '~', 0x80, 0xff} {
		for length := 1; length <= 25; length++ {
			for at := range length {
				key := bytes.Repeat([]byte{filler}, length)
				for c := range 256 {
					key[at] = byte(c)
					separates := c == ' ' || c == '\r' || c == '\n'
					controls := c < ' ' || c == 0x7f
					for d, refused := range map[Dialect]bool{Memcache: separates, Weensy: separates || controls} {
						if err := CheckKey(d, key); (err != nil) != refused {
							t.Fatalf("%v, %q: got %v", d, key, err)
						}
					}
				}
			}
		}
	}
}
