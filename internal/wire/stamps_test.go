package wire

import (
	"math"
	"strings"
	"testing"

	"weensydb/internal/base/stamp"
)

var fullStamp = stamp.Stamp{
	Session: math.MaxUint64, Deadline: 1<<48 - 1, Batch: math.MaxUint32, Index: 1<<24 - 1, Life: 600, Mode: stamp.Cancel,
}

// parseGrowing gives the Parser one more byte at a time, and returns the length of the first request.
func parseGrowing(t *testing.T, p *Parser, in string, r *Request) int {
	for size := 0; size <= len(in); size++ {
		if n, ok := p.Next([]byte(in[:size]), r); ok {
			return n
		}
		if size > 0 && (p.Need() <= size || p.Need() > len(in)) {
			t.Fatalf("after %d bytes of %q, the parser needs %d", size, in, p.Need())
		}
	}
	t.Fatalf("%q is incomplete", in)
	return 0
}

func TestStampPrecedesARequest(t *testing.T) {
	binaryDelete := "\x80\x04\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01" + strings.Repeat("\x00", 12) + "k"
	for request, dialect := range map[string]Dialect{
		"set k 0 0 2\r\nab\r\n": Memcache, "gat 5 k l\r\n": Memcache, "ms k 1 T3\r\n@\r\n": Memcache, "commit\r\n": Memcache,
		"cas k 1 1\nab": Weensy, binaryDelete: Binary,
	} {
		var plain, stamped Request
		p := Parser{Dialect: dialect, MaxItemSize: 1024, Connection: 7}
		parseGrowing(t, &p, request, &plain)
		in := string(fullStamp.Append(nil)) + request
		n := parseGrowing(t, &p, in, &stamped)
		want := fullStamp
		want.Connection = 7
		if n != len(in) || stamped.Stamp != want || describe(&stamped) != describe(&plain) {
			t.Errorf("%q: %d bytes are %s with %+v", in, n, describe(&stamped), stamped.Stamp)
		}
		if parseGrowing(t, &p, request, &stamped); stamped.Stamp.Session != 0 {
			t.Errorf("%q has the stamp of the previous request", request)
		}
	}
}

func TestMalformedStampEndsTheConnection(t *testing.T) {
	good := string(fullStamp.Append(nil))
	encode := func(s stamp.Stamp) string { return string(s.Append(nil)) }
	for _, bad := range []string{
		encode(stamp.Stamp{}), encode(stamp.Stamp{Session: 1, Life: 601}), encode(stamp.Stamp{Session: 1, Mode: 4}),
		good[:5] + "!" + good[6:], good[:5] + "\r\n" + good[7:], good[:stamp.Size-1], "@",
	} {
		var r Request
		p := Parser{Dialect: Memcache, Connection: 7}
		if p.Next([]byte(bad+"delete a-key-that-is-as-long-as-a-stamp\r\n"), &r); r.Op != Hangup {
			t.Errorf("%q gives %s", bad, describe(&r))
		}
	}
}

func TestStampNeedsAnOfferAndARequest(t *testing.T) {
	good := string(fullStamp.Append(nil))
	for connection, in := range []string{good + "delete k\r\n", good + good + "delete k\r\n"} {
		var r Request
		p := Parser{Dialect: Memcache, Connection: uint32(connection)}
		if n, _ := p.Next([]byte(in), &r); n != len(in) || r.Op != Error || r.Err != ErrUnknown {
			t.Errorf("%q gives %s", in, describe(&r))
		}
	}
}
