package server_test

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/packet"
)

type pk = packet.Packet

// A binarySide is one server in a comparison of binary streams. The servers assign different CAS
// tokens, so the test numbers them from 1 in order of appearance.
type binarySide struct {
	addr   string
	conn   *conn
	tokens []uint64
}

// endOfBatch follows each batch, since quiet requests may have no reply.
var endOfBatch = pk{Op: packet.Noop, Opaque: math.MaxUint32}

// ask sends a batch in pieces of random size, and returns the replies.
func (s *binarySide) ask(batch []pk, random *rand.Rand) (replies []pk, err error) {
	batch = append(slices.Clone(batch), endOfBatch)
	for i, p := range batch {
		if 0 < p.CAS && p.CAS <= uint64(len(s.tokens)) {
			batch[i].CAS = s.tokens[p.CAS-1]
		}
	}
	var pieces []string
	for in := packet.Requests(batch...); in != ""; {
		n := min(len(in), 1+random.IntN(2*len(in)))
		pieces, in = append(pieces, in[:n]), in[n:]
	}
	s.conn.extend()
	go func() {
		for _, piece := range pieces {
			io.WriteString(s.conn, piece) // a failure shows as a missing reply
		}
	}()
	for {
		p, err := packet.ReadReply(s.conn.in)
		if err != nil || p == endOfBatch {
			return replies, err
		}
		if p.CAS != 0 {
			if !slices.Contains(s.tokens, p.CAS) {
				s.tokens = append(s.tokens, p.CAS)
			}
			p.CAS = uint64(slices.Index(s.tokens, p.CAS) + 1)
		}
		replies = append(replies, p)
	}
}

// outcome sends in on a new connection, and describes the replies and whether the server then closed.
func (s *binarySide) outcome(t *testing.T, in string) string {
	c := dial(t, s.addr)
	defer c.Close()
	c.send(t, in+packet.Requests(endOfBatch))
	c.Conn.(*net.TCPConn).CloseWrite()
	var words []string
	for {
		switch p, err := packet.ReadReply(c.in); {
		case isTimeout(err):
			t.Fatalf("%q: %v", in, err)
		case err != nil:
			return strings.Join(append(words, "closed"), " ")
		case p == endOfBatch:
			return strings.Join(append(words, "open"), " ")
		case p.Status == 0:
			if !slices.Contains(words, "ok") { // servers have different numbers of statistics
				words = append(words, "ok")
			}
		default:
			words = append(words, fmt.Sprintf("%#x(%s)", p.Status, p.Value))
		}
	}
}

func binarySides(t *testing.T) (ours, theirs *binarySide) {
	testutil.NeedTools(t, *oracle)
	ours, theirs = &binarySide{addr: openDB(t, weensydb.Config{Cache: true}).MemcacheAddr()}, &binarySide{addr: startMemcached(t, *oracle)}
	ours.conn, theirs.conn = dial(t, ours.addr), dial(t, theirs.addr)
	return ours, theirs
}

// randomBinaryRequest returns a valid request for one of the keys. tokens CAS tokens are known.
func randomBinaryRequest(r *rand.Rand, keys []string, tokens int) pk {
	op := func(ops ...byte) byte { return ops[r.IntN(len(ops))] }
	p := pk{Opaque: r.Uint32N(math.MaxUint32), Key: keys[r.IntN(len(keys))]}
	values := []string{"", "0", "7", "100", "18446744073709551615", "18446744073709551616", "x", "a\r\nb\x00", strings.Repeat("v", 3000), strings.Repeat("w", 40_000)}
	value := values[r.IntN(len(values))]
	numbers := []uint64{0, 1, 9, 1 << 32, 1 << 63, math.MaxUint64}
	expiry := []uint32{0, 0, 1000, 30 * 24 * 3600, 30*24*3600 + 1, uint32(time.Now().Unix()) + 1000, 1 << 31, math.MaxUint32}[r.IntN(8)]
	if r.IntN(4) == 0 {
		if p.CAS = 1 << 60; tokens > 0 && r.IntN(8) > 0 {
			p.CAS = uint64(tokens - r.IntN(min(tokens, 4)))
		}
	}
	switch n := r.IntN(200); {
	case n < 50:
		p.Op = op(packet.Get, packet.GetQ, packet.GetK, packet.GetKQ)
	case n < 70:
		p.Op, p.Extras = op(packet.Touch, packet.Gat, packet.GatQ, packet.GatK, packet.GatKQ), packet.Words(expiry)
	case n < 125:
		p.Op = op(packet.Set, packet.SetQ, packet.Add, packet.AddQ, packet.Replace, packet.ReplaceQ)
		if p.Extras, p.Value = packet.Words(r.Uint32()>>r.IntN(33), expiry), value; n == 70 && p.CAS == 0 {
			p.Value = strings.Repeat("t", 1<<20+1)
		}
	case n < 145:
		p.Op, p.Value = op(packet.Append, packet.AppendQ, packet.Prepend, packet.PrependQ), value
		if len(value) > 10 { // memcached takes a number, a space and any amount of text for a counter
			p.Op = packet.Prepend
		}
	case n < 158:
		p.Op = op(packet.Delete, packet.DeleteQ)
	case n < 194:
		p.Op = op(packet.Incr, packet.IncrQ, packet.Decr, packet.DecrQ)
		p.Extras = packet.Counter(numbers[r.IntN(len(numbers))], numbers[r.IntN(len(numbers))], expiry)
	case n < 199:
		p.Op, p.Key = op(packet.Noop, packet.SASLList, 0x1f, 0x30, 0xff), ""
	default:
		p.Op, p.Key = op(packet.Flush, packet.FlushQ), ""
	}
	return p
}

// TestDifferentialBinaryStreams compares the replies to random pipelines of valid requests.
func TestDifferentialBinaryStreams(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	seed := newSeed(t)
	ours, theirs := binarySides(t)
	statuses := map[uint16]bool{}
	for stream := range *streams {
		r := rand.New(rand.NewPCG(seed, uint64(stream)))
		id := fmt.Sprint(stream)
		keys := []string{"k" + id, "a b\r\n\x00\xff" + id, id + strings.Repeat("k", 250-len(id))}
		ours.tokens, theirs.tokens = nil, nil
		var history []pk
		for len(history) < 100 {
			var batch []pk
			for range 1 + r.IntN(8) {
				p := randomBinaryRequest(r, keys, len(ours.tokens))
				// memcached does not pad a counter that an unsent reply refers to.
				if counts(p) && slices.ContainsFunc(batch, func(q pk) bool { return q.Key == p.Key && len(q.Extras) <= 4 }) {
					break
				}
				batch = append(batch, p)
				if counts(p) {
					break // see refusedLargeCounter
				}
			}
			history = append(history, batch...)
			a, errA := ours.ask(batch, r)
			b, errB := theirs.ask(batch, r)
			if errA != nil || errB != nil || !slices.Equal(a, b) {
				if errA == nil && errB == nil && theirs.refusedLargeCounter(batch[len(batch)-1], a, b, r) {
					t.Logf("stream %d ends early: memcached refused a large counter", stream)
					break
				}
				t.Fatalf("stream %d:\n%s\nours (%v):\n%s\ntheirs (%v):\n%s", stream, packetLines(history), errA, packetLines(a), errB, packetLines(b))
			}
			for _, p := range a {
				statuses[p.Status] = true
			}
		}
	}
	if *streams >= 40 && len(statuses) < 6 {
		t.Errorf("the streams produced only the statuses %v", statuses)
	}
}

// TestDifferentialBinaryCounters pipelines requests behind small counters, which the random streams do not.
func TestDifferentialBinaryCounters(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	ours, theirs := binarySides(t)
	r := rand.New(rand.NewPCG(newSeed(t), 0))
	var batch []pk
	for _, op := range []byte{packet.Incr, packet.IncrQ, packet.Decr, packet.DecrQ} {
		count := packet.Counter(7, 500, 0)
		batch = append(batch, pk{Op: op, Key: "a", Extras: count}, pk{Op: op, Key: "b", Extras: count}, pk{Op: packet.GetK, Key: "a"})
	}
	a, errA := ours.ask(batch, r)
	b, errB := theirs.ask(batch, r)
	if errA != nil || errB != nil || !slices.Equal(a, b) {
		t.Errorf("ours (%v):\n%s\ntheirs (%v):\n%s", errA, packetLines(a), errB, packetLines(b))
	}
}

// counts reports whether a valid request is an incr or a decr.
func counts(p pk) bool { return len(p.Extras) == 20 }

// refusedLargeCounter reports whether the replies to a batch differ only because this side refused
// to count, in the last request, from a number of at least 2^63. Before 1.6.22, memcached then looks
// for a minus sign beyond the end of the value, and may find one that an earlier item left there.
func (s *binarySide) refusedLargeCounter(last pk, ours, theirs []pk, random *rand.Rand) bool {
	const nonNumeric = 0x06
	answersLast := func(p pk) bool { return p.Opaque == last.Opaque }
	i := slices.IndexFunc(theirs, answersLast)
	if i < 0 || theirs[i].Status != nonNumeric {
		return false
	}
	if quiet := last.Op == packet.IncrQ || last.Op == packet.DecrQ; quiet {
		ours = append(slices.Clone(ours), pk{Opaque: last.Opaque}) // its success has no reply
	}
	succeeded := len(ours) == i+1 && answersLast(ours[i]) && ours[i].Status == 0
	if !succeeded || !slices.Equal(ours[:i], theirs[:i]) {
		return false
	}
	stored, err := s.ask([]pk{{Op: packet.Get, Key: last.Key}}, random)
	if err != nil {
		return false
	}
	digits, _, _ := strings.Cut(stored[0].Value, " ") // a counter that got shorter is padded
	number, err := strconv.ParseUint(digits, 10, 64)
	return err == nil && number >= 1<<63
}

func packetLines(packets []pk) string { return strings.ReplaceAll(fmt.Sprint(packets), "} {", "}\n {") }

// A requestShape is an opcode with the lengths of the parts of a request.
type requestShape struct {
	op                 byte
	extras, key, value int
}

// binaryDifferences are the shapes that get another outcome from memcached. Each is listed in
// docs/memcached.md#binary-protocol.
var binaryDifferences = []struct {
	name   string
	covers func(s requestShape, ours string) bool
}{
	{"verbosity is supported", func(s requestShape, _ string) bool { return s.op == packet.Verbosity }},
	{"memcached skips too much after an unknown opcode", func(s requestShape, ours string) bool {
		return ours == "0x81(Unknown command) open" && s.extras+s.key > 0
	}},
	{"memcached reads an unexpected value as the next request", func(s requestShape, ours string) bool {
		return ours == "0x4(Invalid arguments) closed" && s.value > 0 &&
			slices.Contains([]byte{packet.Stat, packet.Touch, packet.Gat, packet.GatQ, packet.GatK, packet.GatKQ}, s.op)
	}},
}

// TestDifferentialBinaryHeaders compares each opcode with valid and invalid lengths.
func TestDifferentialBinaryHeaders(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	ours, theirs := binarySides(t)
	met := map[string]bool{}
	for op := range byte(packet.GatKQ + 2) {
		for _, s := range []requestShape{
			{op, 0, 0, 0}, {op, 0, 0, 1}, {op, 0, 3, 0}, {op, 0, 3, 1}, {op, 0, 251, 0}, {op, 4, 0, 0}, {op, 4, 3, 0}, {op, 4, 3, 1},
			{op, 8, 0, 1}, {op, 8, 3, 0}, {op, 8, 3, 1}, {op, 20, 3, 0}, {op, 20, 3, 1}, {op, 21, 3, 0}, {op, 8, 3, -1},
		} {
			key := fmt.Sprintf("%03d", op) + strings.Repeat("k", 250)
			in := packet.Header(op, uint32(s.extras), uint32(s.key), uint32(s.extras+s.key+s.value)) +
				strings.Repeat("\x00", s.extras) + key[:s.key] + strings.Repeat("1", max(s.value, 0))
			a, b := ours.outcome(t, in), theirs.outcome(t, in)
			accepted := a == b
			for _, d := range binaryDifferences {
				if !accepted && d.covers(s, a) {
					accepted, met[d.name] = true, true
				}
			}
			if !accepted {
				t.Errorf("%+v:\n  ours: %s\ntheirs: %s", s, a, b)
			}
		}
	}
	for _, d := range binaryDifferences {
		if !met[d.name] {
			t.Errorf("the difference %q was not observed", d.name)
		}
	}
}
