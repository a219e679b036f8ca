package migrate

import (
	"bytes"
	"math"
	"testing"

	"weensydb/wire"
)

// TestExpires: the time in the list counts, unless the item has been touched since.
func TestExpires(t *testing.T) {
	const asked, now = 1_000_000, 1_005_000 // ms
	for _, c := range []struct{ listed, left, want int64 }{
		{0, -1, 0},
		{asked + 9000, -1, 0}, // it was made to stay
		{0, 0, now},
		{0, math.MaxUint32, now},
		{0, 7, now + 7000},
		{asked + 7000, 7, asked + 7000},
		{asked + 6001, 7, asked + 6000},
		{asked + 6500, 7, asked + 7000},
		{now + 7000, 7, now + 7000},
		{asked + 5000, 7, now + 7000}, // touched, to live longer
		{now + 8001, 7, now + 7000},   // and to live shorter
	} {
		l := listedKey{expiry: c.listed}
		if got := l.expires(c.left, asked, now); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

// TestFetchRequest: the requests that the importer sends are what the parser of the
// server understands.
func TestFetchRequest(t *testing.T) {
	request := appendFetch(nil, []byte("a b"))
	if string(request) != "mg YSBi b t f c v\r\n" {
		t.Errorf("%q", request)
	}
	if !memcachedCanCarry(bytes.Repeat([]byte("k"), wire.MaxKeyLen)) || memcachedCanCarry(bytes.Repeat([]byte(" "), 190)) {
		t.Error("keys that can be carried")
	}
}
