package binread

import (
	"bytes"
	"encoding/binary"
	"testing"
)

func TestReader(t *testing.T) {
	record := []byte{7, 0xac, 0x02, 2, 'h', 'i'}
	for n := range len(record) + 1 {
		r := Reader{Rest: record[:n]}
		kind, number, text := r.Byte(), r.Uvarint(), r.Bytes(r.Uvarint())
		if whole := n == len(record); r.Bad == whole || r.More() || !whole && text != nil {
			t.Errorf("%d bytes: text %q, then %+v", n, text, r)
		} else if whole && (kind != 7 || number != 300 || string(text) != "hi") {
			t.Errorf("got %d, %d, %q", kind, number, text)
		}
	}
	overflow := Reader{Rest: bytes.Repeat([]byte{0xff}, 12)}
	if n := overflow.Uvarint(); n != 0 || !overflow.Bad || overflow.Byte() != 0 {
		t.Errorf("a varint of more than 64 bits gives %d, then %+v", n, overflow)
	}
	r := Reader{Rest: record}
	if b := r.Bytes(2); cap(b) != 2 {
		t.Error("appending to a field would overwrite the next")
	}
}

func TestUvarintSize(t *testing.T) {
	for shift := range 65 {
		for _, v := range []uint64{1<<shift - 1, 1 << shift} {
			if got, want := UvarintSize(v), len(binary.AppendUvarint(nil, v)); got != want {
				t.Errorf("UvarintSize(%d) = %d, want %d", v, got, want)
			}
		}
	}
}

func TestUvarintOfEveryLength(t *testing.T) {
	for shift := range 65 {
		for _, v := range []uint64{1<<shift - 1, 1 << shift, 0x9e3779b97f4a7c15 >> shift} {
			for _, rest := range [][]byte{nil, bytes.Repeat([]byte{0xff}, 9), bytes.Repeat([]byte{0x7f}, 9)} {
				r := Reader{Rest: append(binary.AppendUvarint(nil, v), rest...)}
				if got := r.Uvarint(); got != v || r.Bad || !bytes.Equal(r.Rest, rest) {
					t.Errorf("%d before %x is read as %d, then %+v", v, rest, got, r)
				}
			}
		}
	}
}
