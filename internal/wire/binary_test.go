package wire

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil/packet"
)

type pk = packet.Packet

const lengthsHangup = "hangup err=a binary request has invalid lengths"

var (
	binaryNoop = packet.Requests(pk{Op: packet.Noop})
	rejected   = []string{"error err=" + ErrFormat, lengthsHangup}
)

func sasl(op byte, mechanism, message string) string {
	return packet.Requests(pk{Op: op, Key: mechanism, Value: message})
}

var binaryCases = []struct {
	name, in string
	want     []string
}{
	{"any bytes in a key", packet.Requests(pk{Op: packet.GetKQ, Key: "a b\r\n\x00"}), []string{`get key="a b\r\n\x00"`}},
	{"gat", packet.Requests(pk{Op: packet.Gat, Extras: packet.Words(9), Key: "k"}), []string{`get key="k" exptime=9 touch=true`}},
	{"set", packet.Requests(pk{Op: packet.SetQ, Extras: packet.Words(7, 1<<32-1), Key: "k", Value: "v\r\n"}),
		[]string{`set key="k" value="v\r\n" flags=7 exptime=4294967295`}},
	{"add with a token", packet.Requests(pk{Op: packet.Add, CAS: 5, Extras: packet.Words(0, 0), Key: "k"}), []string{`cas key="k" compare=5`}},
	{"counters", packet.Requests(pk{Op: packet.Incr, Extras: packet.Counter(1, 2, 3), Key: "k"}, pk{Op: packet.Decr, Extras: packet.Counter(1, 2, 1<<32-1), Key: "k"}),
		[]string{`incr key="k" delta=1 meta={Vivify Initial=2 VivifyTTL=3}`, `decr key="k" delta=1`}},
	{"flush", packet.Requests(pk{Op: packet.Flush}, pk{Op: packet.FlushQ, Extras: packet.Words(5)}), []string{"flush_all", "flush_all exptime=5"}},
	{"stat", packet.Requests(pk{Op: packet.Stat}, pk{Op: packet.Stat, Key: "detail on"}), []string{"stats", `stats keys=" on" arg="detail"`}},
	{"largest item", packet.Requests(pk{Op: packet.Append, Key: "k", Value: strings.Repeat("v", 1023)}), []string{`append key="k" value="` + strings.Repeat("v", 1023) + `"`}},
	{"too large", packet.Requests(pk{Op: packet.Set, Extras: packet.Words(0, 0), Key: "k", Value: strings.Repeat("v", 1024)}) + binaryNoop,
		[]string{`error key="k" drop=true err=` + ErrTooLarge, "mn"}},
	{"too large, before the value arrives", packet.Header(packet.Append, 0, 1, 1<<30) + "k", []string{`error key="k" err=` + ErrTooLarge}},
	{"unknown opcode", packet.Requests(pk{Op: 0xff, Extras: "e", Key: "k", Value: binaryNoop}) + binaryNoop, []string{"error err=ERROR", "mn"}},

	{"login", sasl(packet.SASLAuth, "PLAIN", "\x00u\x00p w") + sasl(packet.SASLAuth, "PLAIN", "u\x00u\x00p"), []string{`auth key="u" value="p w"`, `auth key="u" value="p"`}},
	{"login in two steps", sasl(packet.SASLAuth, "PLAIN", "") + sasl(packet.SASLStep, "PLAIN", "\x00u\x00p"), []string{"mechanisms", `auth key="u" value="p"`}},
	{"another identity", sasl(packet.SASLAuth, "PLAIN", "root\x00u\x00p"), []string{"auth err=the SASL PLAIN message asks to act as another user"}},
	{"no mechanism", sasl(packet.SASLAuth, "a secret", ""), []string{"auth err=the SASL mechanism (invalid name) is not supported: configure the client to use PLAIN"}},
	{"another mechanism", sasl(packet.SASLAuth, "CRAM-MD5", "\x00u\x00p"), []string{"auth err=the SASL mechanism CRAM-MD5 is not supported: configure the client to use PLAIN"}},
	{"no password", sasl(packet.SASLAuth, "PLAIN", "\x00u") + sasl(packet.SASLStep, "PLAIN", ""), slices.Repeat([]string{"auth err=the SASL PLAIN message has no user or no password"}, 2)},

	// These are refused on the header alone.
	{"bad magic", binaryNoop + "g", []string{"mn", "hangup err=a binary request has a bad magic byte"}},
	{"CVE-2016-8704", packet.Header(packet.Append, 0, 250, 0), []string{"error err=" + errLengths, lengthsHangup}},
	{"CVE-2016-8705", packet.Header(packet.Add, 8, 250, 0xffffffd0), rejected},
	{"CVE-2016-8706", packet.Header(packet.SASLAuth, 0, 32, 1), []string{"error err=" + errLengths, lengthsHangup}},
	{"extras beyond the body", packet.Header(packet.Set, 8, 1, 8), []string{"error err=" + errLengths, lengthsHangup}},
	{"long key", packet.Header(packet.Get, 0, 251, 251), rejected},
	{"no key", packet.Header(packet.Get, 0, 0, 0), rejected},
	{"unexpected key", packet.Header(packet.Noop, 0, 1, 1), rejected},
	{"unexpected value", packet.Header(packet.Touch, 4, 1, 6), rejected},
	{"short extras", packet.Header(packet.Incr, 19, 1, 20), rejected},
	{"long SASL message", packet.Header(packet.SASLAuth, 0, 5, 5+MaxLine+1), rejected},
}

func TestBinaryParser(t *testing.T) {
	for _, c := range binaryCases {
		for _, step := range []int{1, 7, 24, 1 << 20} {
			if got, rest := parseAll(Memcache, c.in, step); rest != 0 || !slices.Equal(got, c.want) {
				t.Errorf("%s, in steps of %d:\ngot  %q, %d bytes left\nwant %q", c.name, step, got, rest, c.want)
			}
		}
	}
}

// A request that is shed gets an error, and its value is skipped.
func TestBinaryShed(t *testing.T) {
	in := []byte(packet.Requests(pk{Op: packet.SetQ, Extras: packet.Words(0, 0), Key: "k", Value: "0123456789"}) + binaryNoop)
	p := Parser{Dialect: Memcache, MaxItemSize: 1024}
	var r Request
	if n, ok := p.Next(in[:35], &r); n != 0 || ok || p.Need() != 43 {
		t.Fatalf("consumed %d, needs %d", n, p.Need())
	}
	p.Shed()
	if n, ok := p.Next(in[:35], &r); n != 33 || !ok || r.Err != ErrNoMemory || !r.Drop || !p.Swallowing() {
		t.Fatalf("consumed %d for %s", n, describe(&r))
	}
	if n, _ := p.Next(in[33:], &r); n != 10 {
		t.Fatalf("skipped %d bytes", n)
	}
	if _, ok := p.Next(in[43:], &r); !ok || r.Op != MetaNoop {
		t.Fatalf("the next request is %s", describe(&r))
	}
}

// No error is mistaken for success or suppressed by a quiet command.
func TestBinaryStatuses(t *testing.T) {
	for line, want := range map[string]uint16{
		ErrTooLarge: 0x03, ErrUnauthenticated: 0x20, ErrAuthFailure: 0x20, ErrDenied: 0x20, ErrNoFlush: 0x20, ErrNoDump: 0x20,
		ErrNoAuth: 0x81, ErrNoMemory: 0x82, ErrNoMemoryGet: 0x82, ErrStorage: 0x84, ErrOutcome: 0x84, ErrNoDisk: 0x86, ErrHeld: 0x86,
		ErrManyLogins: 0x86, ErrShard: 0x86, ErrShardBusy: 0x86, ErrOverloaded: 0x86, ErrNoLeader: 0x86, ErrNotLeader: 0x86,
		"CLIENT_ERROR new": 0x04, "SERVER_ERROR new": 0x84, "SERVER_ERROR: new": 0x84,
	} {
		for _, op := range []byte{packet.SetQ, packet.GetKQ, packet.Version, packet.SASLAuth, packet.Stat} {
			got, err := packet.ReadReply(bytes.NewReader(Packet{op, 77}.AppendLine(nil, line)))
			if err != nil || got.Status != want || got.Op != op || got.Opaque != 77 || got.Value == "" {
				t.Errorf("%q: %v, %v; want status %#x", line, got, err, want)
			}
		}
	}
}

func TestBinaryDoesNotAllocate(t *testing.T) {
	in := []byte(packet.Requests(pk{Op: packet.Set, Extras: packet.Words(0, 0), Key: "key", Value: "value"}))
	p, out := Parser{Dialect: Memcache, MaxItemSize: 1024}, make([]byte, 0, 1024)
	var r Request
	if allocs := testing.AllocsPerRun(100, func() {
		p.Next(in, &r)
		out = p.Packet.AppendLine(p.Packet.AppendHit(p.Packet.AppendOK(out[:0], 1), r.Key, 0, 1, 5), ErrNoMemory)
	}); allocs != 0 || r.Op != Set {
		t.Errorf("%v allocations for %s", allocs, describe(&r))
	}
}

// FuzzBinary checks that parsing does not depend on how the input is cut, and that the parser
// never waits for more than the largest valid request.
func FuzzBinary(f *testing.F) {
	for _, c := range binaryCases {
		f.Add(c.in, uint8(0))
		f.Add(c.in+c.in, uint8(29))
	}
	f.Fuzz(func(t *testing.T, in string, step uint8) {
		whole, rest := parseAll(Binary, in, len(in)+1)
		cut, cutRest := parseAll(Binary, in, int(step)+1)
		if !reflect.DeepEqual(whole, cut) || rest != cutRest {
			t.Fatalf("%q: whole %q, %d left; in steps of %d: %q, %d left", in, whole, rest, int(step)+1, cut, cutRest)
		}
		p := Parser{Dialect: Binary, MaxItemSize: 1024}
		if _, ok := p.Next([]byte(in), new(Request)); !ok && (p.Need() <= len(in) || p.Need() > headerLen+8+1024) {
			t.Fatalf("%q: needs %d bytes", in, p.Need())
		}
	})
}
