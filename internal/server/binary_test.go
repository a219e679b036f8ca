package server

import (
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

type pk = packet.Packet

func binarySet(op byte, opaque uint32, key, value string) pk {
	return pk{Op: op, Opaque: opaque, Extras: packet.Words(0, 0), Key: key, Value: value}
}

// OnBothDrivers runs test on the default driver and on the portable one.
func OnBothDrivers(t *testing.T, test func(*testing.T)) {
	t.Run("default", test)
	defer SetPortable(portableOnly)
	SetPortable(true)
	t.Run("portable", test)
}

// A reply waits for the log, and a noop waits for the quiet writes before it.
func TestBinaryReplyWaitsForTheLog(t *testing.T) {
	l := newSlowLog()
	s := newTestSession(l)
	for i, c := range []struct{ requests, replies []pk }{
		{[]pk{binarySet(packet.Set, 1, "a", "x")}, []pk{{Op: packet.Set, Opaque: 1, CAS: 1}}},
		{[]pk{binarySet(packet.SetQ, 2, "a", "y"), {Op: packet.Noop, Opaque: 3}}, []pk{{Op: packet.Noop, Opaque: 3}}},
		{[]pk{{Op: packet.Incr, Extras: packet.Counter(1, 5, 0), Key: "n"}}, []pk{{Op: packet.Incr, CAS: 3, Value: packet.Words(0, 5)}}},
		{[]pk{{Op: packet.DeleteQ, Key: "a"}, {Op: packet.GetK, Key: "a"}}, []pk{{Op: packet.GetK, Status: 1, Key: "a"}}},
		{[]pk{binarySet(packet.SetQ, 0, "a", "z"), {Op: packet.Quit}}, []pk{{Op: packet.Quit}}},
	} {
		if out := drive(s, packet.Requests(c.requests...)); out != "" {
			t.Fatalf("%v: %q was sent before the log was stable", c.requests, out)
		}
		l.sync(uint64(i + 1))
		if out := drive(s, ""); out != packet.Replies(c.replies...) {
			t.Fatalf("%v: got %q, want %v", c.requests, out, c.replies)
		}
	}
}

// When the log fails, the error answers the first request whose reply was waiting.
func TestBinaryOutcomeUnknown(t *testing.T) {
	unknown := func(op byte, opaque uint32) pk {
		return pk{Op: op, Opaque: opaque, Status: 0x84, Value: "outcome unknown"}
	}
	OnBothDrivers(t, func(t *testing.T) {
		l := newSlowLog()
		srv, replies, conn := serveOn(t, l)
		io.WriteString(conn, packet.Requests(binarySet(packet.Set, 1, "a", "x"), binarySet(packet.Add, 2, "b", "x"), binarySet(packet.Set, 3, "c", "x")))
		l.awaitCount(t, 3)
		l.sync(1)
		srv.Abort()
		if got, err := io.ReadAll(replies); string(got) != packet.Replies(pk{Op: packet.Set, Opaque: 1, CAS: 1}, unknown(packet.Add, 2)) || err != nil {
			t.Errorf("got %q, %v", got, err)
		}

		l = newSlowLog()
		srv, replies, conn = serveOn(t, l)
		io.WriteString(conn, packet.Requests(binarySet(packet.SetQ, 0, "a", "x")))
		l.awaitCount(t, 1)
		srv.Abort()
		if got, err := packet.ReadReplies(replies); len(got) != 0 || err != nil { // a get may follow
			t.Errorf("after a quiet write: %v, %v", got, err)
		}
	})
}

// A session that serves a text client and a binary client in turn keeps their protocols apart.
func TestBinaryInThePool(t *testing.T) {
	d := &sessionPool{env: &env{Config: testConfig(newSlowLog())}}
	defer d.close()
	text, binary := &pooledClient{pool: d, idle: idleState{dialect: wire.Memcache}}, &pooledClient{pool: d, idle: idleState{dialect: wire.Memcache}}
	for i := range uint32(3) {
		noop := pk{Op: packet.Noop, Opaque: i}
		if got := binary.say(packet.Requests(noop)); got != packet.Replies(noop) || binary.session != nil {
			t.Fatalf("the binary client got %q", got)
		}
		if got := text.say("mn\r\n"); got != "MN\r\n" {
			t.Fatalf("the text client got %q", got)
		}
	}
}

// someBinaryRequests is someRequests for the binary protocol.
func someBinaryRequests(random *rand.Rand) string {
	var digits []byte
	for i := 1; len(digits) < 140000; i++ {
		digits = strconv.AppendInt(digits, int64(i), 10)
	}
	var all []pk
	for i := range 1 + random.Uint32N(60) {
		// Around 32 KiB, the last page of a streamed value may hold a single byte.
		size := []int{0, 1, 2, 300, 3000, 32<<10 + random.IntN(3), 40000, 140000}[random.IntN(8)]
		key, value := string(rune('a'+random.IntN(4))), string(digits[:size])
		forms := []pk{
			{Op: packet.Get, Key: key}, {Op: packet.GetKQ, Key: key}, {Op: packet.GatK, Extras: packet.Words(9), Key: key},
			binarySet(packet.Set, 0, key, value), binarySet(packet.SetQ, 0, key, value), binarySet(packet.AddQ, 0, key, value),
			{Op: packet.Append, Key: key, Value: value}, {Op: packet.DeleteQ, Key: key}, {Op: packet.Touch, Extras: packet.Words(0), Key: key},
			{Op: packet.Incr, Extras: packet.Counter(1, 5, 0), Key: key}, {Op: packet.Noop}, {Op: 0x77, Value: value},
		}
		all = append(all, forms[random.IntN(len(forms))])
		all[i].Opaque = i
	}
	return packet.Requests(all...)
}

// checkBinaryWeather is checkWeather, and also checks that the output consists of whole replies
// when requests are refused.
func checkBinaryWeather(t *testing.T, in string, seed uint64) {
	t.Helper()
	if err := checkWeather(wire.Memcache, in, seed); err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	said, err := (&weather{random: rand.New(rand.NewPCG(seed, 2)), scarce: true}).answers(wire.Memcache, in, int64(seed%(1<<18)))
	if err == nil {
		_, err = packet.ReadReplies(strings.NewReader(said))
	}
	if err != nil {
		t.Fatalf("seed %d, with refusals: %v", seed, err)
	}
}

func TestBinarySessionInAnyWeather(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	first := testutil.Seed(t)
	for seed := first; seed != first+testutil.Pick[uint64](20, 60); seed++ {
		checkBinaryWeather(t, someBinaryRequests(rand.New(rand.NewPCG(seed, 0))), seed*7919)
	}
}

// A streamed value arrives intact whatever the size of its last part.
func TestMoveLastByte(t *testing.T) {
	for _, parts := range [][][]byte{{[]byte("abc")}, {[]byte("a"), []byte("bc")}, {[]byte("ab"), []byte("c")}} {
		s := newTestSession(newSlowLog())
		s.res.Pinned, s.res.ValueLen = store.Pinned{Parts: parts}, 3
		s.value([]byte("header "), "")
		s.mark(0)
		got := ""
		for out := s.Output(); len(out) > 0; out = s.Output() {
			got += string(out)
			s.Sent(len(out))
		}
		if got != "header abc" || s.out.streaming() {
			t.Errorf("%d parts: sent %q", len(parts), got)
		}
	}
}

func FuzzBinarySession(f *testing.F) {
	f.Add(packet.Requests(binarySet(packet.Set, 1, "a", "1"), pk{Op: packet.GetK, Key: "a"}, pk{Op: packet.Delete, CAS: 1, Key: "a"}, pk{Op: packet.Quit}), uint64(1))
	f.Add(packet.Requests(pk{Op: packet.DecrQ, Extras: packet.Counter(1, 5, 0), Key: "a"}, pk{Op: packet.Prepend, Key: "a", Value: "1"},
		pk{Op: packet.GatQ, Extras: packet.Words(1), Key: "a"}, pk{Op: packet.Flush}, pk{Op: 0x77, Value: "x"}, pk{Op: packet.Version}), uint64(2))
	f.Add(packet.Requests(pk{Op: packet.SASLList}, pk{Op: packet.SASLAuth, Key: "PLAIN", Value: "\x00u\x00p"})+packet.Header(packet.Append, 0, 9, 1), uint64(3))
	f.Fuzz(func(t *testing.T, in string, seed uint64) {
		if !strings.HasPrefix(in, "\x80") || strings.Contains(in, string([]byte{0x80, packet.Stat})) {
			t.Skip("text is for FuzzSession, and statistics differ between runs")
		}
		checkBinaryWeather(t, in, seed)
	})
}
