package migrate

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"weensydb/internal/cli/remote"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/wire"
)

// TestExpires: the time in the list counts, unless the item has been touched since.
func TestExpires(t *testing.T) {
	const asked, now = 1_000_000, 1_005_000 // ms
	for _, c := range []struct{ listed, left, want int64 }{
		{0, -1, 0},
		{asked + 9000, -1, 0}, // it was made to stay
		{0, 0, now},
		{0, math.MaxUint32, now},
		{0, 1 << 31, now + 1000<<31},
		{0, 1 << 32, now + 1000<<32},
		{now + 1000*math.MaxUint32, math.MaxUint32, now + 1000*math.MaxUint32},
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
	if !wire.FitsMemcached(bytes.Repeat([]byte("k"), wire.MaxKeyLen)) || wire.FitsMemcached(bytes.Repeat([]byte(" "), 190)) {
		t.Error("keys that can be carried")
	}
}

// The system may give a connection to the source the same local port as that to the target.
func TestOtherServerWithTheSameClientPort(t *testing.T) {
	_, source := clitest.Open(t)
	_, target := clitest.Open(t)
	conn, err := remote.Security{}.Dial(target, testutil.Timeout)
	testutil.Must(t, err)
	defer conn.Close()
	conns := fmt.Sprintf("STAT 9:addr tcp:%s\r\nSTAT 9:listen_addr tcp:%s\r\nEND", conn.Conn.LocalAddr(), source)
	for addr, want := range map[string]bool{clitest.Interfere(t, source, "stats conns", conns, false): false, target: true} {
		m, err := OpenMemcached("source", addr, remote.Security{}, testutil.Timeout)
		testutil.Must(t, err)
		if got := m.IsServerOf(conn); got != want {
			t.Errorf("IsServerOf is %t, want %t", got, want)
		}
		m.Close()
	}
}
