package store

import "testing"

func TestKeyAtInEveryLayout(t *testing.T) {
	for fields := range 8 {
		for _, length := range []int{0, 127, 128, 1 << 14, 1 << 30} {
			it, p := Item{Flags: uint32(fields & 1), Expiry: int64(fields & 2)}, make([]byte, maxHead)
			encodeHead(p, []byte("key"), &it, fields&4 != 0, 1, length)
			if key := keyAt(p); string(key) != "key" {
				t.Errorf("fields %b, length %d: %q", fields, length, key)
			}
		}
	}
}
