package wire

import (
	"bytes"
	"testing"
)

// requestTable lists every request that a client can write, the bytes it must
// become, and what the server's parser must read from them.
var requestTable = []struct {
	dialect Dialect
	got     []byte
	want    string
	request Request
}{
	{Weensy, Weensy.AppendGet(nil, "k"), "get k\r\n", Request{Op: Get, Key: raw("k")}},
	{Weensy, Weensy.AppendSet(nil, "k", raw("Hi\r")), "set k 3\r\nHi\r", Request{Op: Set, Key: raw("k"), Value: raw("Hi\r")}},
	{Weensy, Weensy.AppendSet(nil, "k", nil), "set k 0\r\n", Request{Op: Set, Key: raw("k")}},
	{Weensy, Weensy.AppendDelete(nil, "k"), "delete k\r\n", Request{Op: Delete, Key: raw("k")}},
	{Weensy, Weensy.AppendExchange(nil, "k", "l"), "exch k l\r\n", Request{Op: Exchange, Key: raw("k"), Key2: raw("l")}},
	{Weensy, Weensy.AppendCompareSet(nil, "k", raw("old"), raw("newer")), "cas k 3 5\r\noldnewer",
		Request{Op: CompareSet, Key: raw("k"), Old: raw("old"), Value: raw("newer")}},
	{Weensy, []byte("quit\r\n"), "quit\r\n", Request{Op: Quit}},
	{Weensy, Weensy.AppendVersion(nil), "version\r\n", Request{Op: Error, Err: ErrUnknown}},

	{Memcache, Memcache.AppendGet(nil, "k"), "get k\r\n", Request{Op: Get, Key: raw("k")}},
	{Memcache, Memcache.AppendGets(nil, "k"), "gets k\r\n", Request{Op: Get, WantCAS: true, Key: raw("k")}},
	{Memcache, Memcache.AppendSet(nil, "k", raw("Hi\r")), "set k 0 0 3\r\nHi\r\r\n", Request{Op: Set, Key: raw("k"), Value: raw("Hi\r")}},
	{Memcache, Memcache.AppendSet(nil, "k", nil), "set k 0 0 0\r\n\r\n", Request{Op: Set, Key: raw("k")}},
	{Memcache, Memcache.AppendDelete(nil, "k"), "delete k 0\r\n", Request{Op: Delete, Key: raw("k")}},
	{Memcache, Memcache.AppendDelete(nil, "noreply"), "delete noreply 0\r\n", Request{Op: Delete, Key: raw("noreply")}},
	{Memcache, Memcache.AppendExchange(nil, "k", "l"), "exch k l\r\n", Request{Op: Exchange, Key: raw("k"), Key2: raw("l")}},
	{Memcache, Memcache.AppendCAS(nil, "k", 1<<32-1, raw("v"), 1<<64-1), "cas k 4294967295 0 1 18446744073709551615\r\nv\r\n",
		Request{Op: CAS, Key: raw("k"), Flags: 1<<32 - 1, Value: raw("v"), Compare: 1<<64 - 1}},
	{Memcache, Memcache.AppendIncr(nil, "k", 1<<64-1), "incr k 18446744073709551615\r\n", Request{Op: Incr, Key: raw("k"), Delta: 1<<64 - 1}},
	{Memcache, Memcache.AppendDecr(nil, "k", 7), "decr k 7\r\n", Request{Op: Decr, Key: raw("k"), Delta: 7}},
	{Memcache, Memcache.AppendTouch(nil, "k", -1), "touch k -1\r\n", Request{Op: Touch, Key: raw("k"), Exptime: -1}},
	{Memcache, Memcache.AppendVersion(nil), "version\r\n", Request{Op: Version}},
	{Memcache, Memcache.AppendStats(nil, ""), "stats\r\n", Request{Op: Stats}},
	{Memcache, Memcache.AppendStats(nil, "items"), "stats items\r\n", Request{Op: Stats, Arg: raw("items")}},
	{Memcache, Memcache.AppendMetaDump(nil), "lru_crawler metadump all\r\n", Request{Op: MetaDump}},
	{Memcache, []byte("quit\r\n"), "quit\r\n", Request{Op: Quit}},

	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Lock, Names: []string{"a"}, TTL: 5}), "lock a 5 0\r\n",
		Request{Op: Lock, Keys: raw(" a"), Delta: 5}},
	{Memcache, Memcache.AppendCoordination(nil, &Coordination{Op: Lock, Names: []string{"a", "b"}, TTL: 5, Wait: 6, ID: "i"}), "lockall 2 a b 5 6 i\r\n",
		Request{Op: Lock, Keys: raw(" a b"), Delta: 5, Exptime: 6, Arg: raw("i")}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Renew, Names: []string{"a"}, Number: 7, TTL: 5}), "renew a 7 5\r\n",
		Request{Op: Renew, Key: raw("a"), Compare: 7, Delta: 5}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Unlock, Names: []string{"a"}, Number: 7}), "unlock a 7\r\n",
		Request{Op: Unlock, Key: raw("a"), Compare: 7}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Fence, Names: []string{"a"}, Number: 7}), "fence a 7\r\n",
		Request{Op: Fence, Key: raw("a"), Compare: 7}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Send, Names: []string{"a"}, Body: raw("Hi")}), "send a 2\r\nHi",
		Request{Op: Send, Key: raw("a"), Value: raw("Hi")}},
	{Memcache, Memcache.AppendCoordination(nil, &Coordination{Op: Send, Names: []string{"a"}, ID: "i", Body: raw("Hi")}), "send a 2 i\r\nHi\r\n",
		Request{Op: Send, Key: raw("a"), Arg: raw("i"), Value: raw("Hi")}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Receive, Names: []string{"a"}, Wait: 6}), "recv a 6\r\n",
		Request{Op: Receive, Key: raw("a"), Exptime: 6}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Take, Names: []string{"a"}, TTL: 5, Wait: 6}), "take a 5 6\r\n",
		Request{Op: Take, Key: raw("a"), Delta: 5, Exptime: 6}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Ack, Names: []string{"a"}, Number: 7, Token: 8}), "ack a 7 8\r\n",
		Request{Op: Ack, Key: raw("a"), Delta: 7, Compare: 8}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Lease, Names: []string{"a"}, Number: 7, Token: 8, TTL: 9}),
		"lease a 7 8 9\r\n", Request{Op: Lease, Key: raw("a"), Delta: 7, Compare: 8, Exptime: 9}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Release, Names: []string{"a"}, Number: 7, Token: 8, TTL: 9}),
		"release a 7 8 9\r\n", Request{Op: Release, Key: raw("a"), Delta: 7, Compare: 8, Exptime: 9}},
	{Memcache, Memcache.AppendCoordination(nil, &Coordination{Op: Claim, Names: []string{"a"}, TTL: 5, Wait: 6}),
		"claim a 5 6\r\n", Request{Op: Claim, Key: raw("a"), Delta: 5, Exptime: 6}},
	{Memcache, Memcache.AppendCoordination(nil, &Coordination{Op: Reserve, Names: []string{"a"}, TTL: 5, Wait: 6, ID: "i", Retry: true}),
		"reserve a 5 6 i retry\r\n", Request{Op: Reserve, Key: raw("a"), Delta: 5, Exptime: 6, Arg: raw("i"), Retry: true}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Reserve, Names: []string{"a"}, TTL: 5, Wait: 6, ID: "i", Number: 7}),
		"reserve a 5 6 i 7\r\n", Request{Op: Reserve, Key: raw("a"), Delta: 5, Arg: raw("i"), Compare: 7}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: Yield, Names: []string{"a"}, Number: 7, Token: 8}),
		"yield a 7 8 0\r\n", Request{Op: Yield, Key: raw("a"), Delta: 7, Compare: 8}},
	{Weensy, Weensy.AppendPurgeMessage(nil, "a", 7),
		"purge message a 7\r\n", Request{Op: Purge, Arg: raw("a"), Delta: PurgeMailboxes | PurgeExact, Compare: 7}},
	{Memcache, Memcache.AppendCoordination(nil, &Coordination{Op: Peek, Names: []string{"a"}, Number: 7}),
		"peek a 7\r\n", Request{Op: Peek, Key: raw("a"), Compare: 7}},
	{Memcache, Memcache.AppendCoordination(nil, &Coordination{Op: After, TTL: MaxTime}),
		"after 1099511627776\r\n", Request{Op: After, Exptime: MaxTime}},
	{Memcache, Memcache.AppendCoordination(nil, &Coordination{Op: After, TTL: MaxTime + 1}),
		"after 1099511627777\r\n", Request{Op: Error, Err: ErrFormat}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: After}), "after 0\r\n", Request{Op: After}},
	{Weensy, Weensy.AppendCoordination(nil, &Coordination{Op: NoLimit}), "nolimit\r\n", Request{Op: NoLimit}},
	{Weensy, Weensy.AppendListing(nil, Backlog, ""), "backlog\r\n", Request{Op: Backlog}},
	{Memcache, Memcache.AppendListing(nil, Backlog, "a"), "backlog a\r\n", Request{Op: Backlog, Arg: raw("a")}},
	{Memcache, Memcache.AppendListing(nil, BacklogRetries, "a"), "backlog_retries a\r\n", Request{Op: BacklogRetries, Arg: raw("a")}},
	{Memcache, Memcache.AppendListing(nil, Holders, "a"), "holders a\r\n", Request{Op: Holders, Arg: raw("a")}},
	{Weensy, Weensy.AppendListing(nil, Locks, ""), "locks\r\n", Request{Op: Locks}},
	{Weensy, Weensy.AppendListing(nil, Locks, "a"), "locks a\r\n", Request{Op: Locks, Arg: raw("a")}},
}

func raw(s string) []byte { return []byte(s) }

// firstRequest parses the first request of in, which must be complete, and returns what follows it.
func firstRequest(t *testing.T, d Dialect, in []byte) (r Request, rest []byte) {
	t.Helper()
	p := Parser{Dialect: d, MaxItemSize: 1 << 20}
	for ok := false; !ok; {
		var n int
		if n, ok = p.Next(in, &r); n == 0 && !ok {
			t.Fatalf("%v: the parser wants more than %q", d, in)
		}
		in = in[n:]
	}
	return r, in
}

func TestEncode(t *testing.T) {
	for _, c := range requestTable {
		if string(c.got) != c.want {
			t.Errorf("%v: %q, want %q", c.dialect, c.got, c.want)
		}
		if r, rest := firstRequest(t, c.dialect, c.got); len(rest) > 0 || !sameEncoded(&r, &c.request) {
			t.Errorf("%v: the parser reads %q as %+v, and leaves %q", c.dialect, c.got, r, rest)
		}
	}
}

// sameEncoded compares the fields that a request of encode.go can have.
func sameEncoded(r, want *Request) bool {
	return r.Op == want.Op && r.Err == want.Err && r.WantCAS == want.WantCAS && !r.NoReply &&
		bytes.Equal(r.Key, want.Key) && bytes.Equal(r.Keys, want.Keys) && bytes.Equal(r.Key2, want.Key2) && bytes.Equal(r.Arg, want.Arg) &&
		bytes.Equal(r.Old, want.Old) && bytes.Equal(r.Value, want.Value) &&
		r.Flags == want.Flags && r.Exptime == want.Exptime && r.Delta == want.Delta && r.Compare == want.Compare
}

func TestEncodeAppends(t *testing.T) {
	dst := Memcache.AppendGet(raw("before "), "k")
	if string(dst) != "before get k\r\n" {
		t.Errorf("%q", dst)
	}
}

func TestEncodeAllocates(t *testing.T) {
	buffer := make([]byte, 0, 1<<10)
	value := raw("value")
	allocs := testing.AllocsPerRun(100, func() {
		for _, d := range []Dialect{Weensy, Memcache} {
			dst := d.AppendSet(buffer, "k", value)
			dst = d.AppendCompareSet(dst, "k", value, value)
			dst = d.AppendCAS(dst, "k", 1, value, 2)
			dst = d.AppendGet(dst, "k")
			dst = d.AppendIncr(dst, "k", 7)
			_ = dst
		}
	})
	if allocs != 0 {
		t.Errorf("%v allocations", allocs)
	}
}
