package proxy

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/packet"
)

// converse sends input in pieces of random sizes, half-closes the connection, and returns all replies.
func converse(t *testing.T, addr, input string, random *rand.Rand) string {
	t.Helper()
	conn := testutil.Dial(t, addr)
	defer conn.Close()
	var pieces []string
	for limit := 1 << random.IntN(18); input != ""; {
		n := min(len(input), 1+random.IntN(limit)+len(input)/100)
		pieces, input = append(pieces, input[:n]), input[n:]
	}
	go func() {
		for _, piece := range pieces {
			io.WriteString(conn, piece)
		}
		conn.(*net.TCPConn).CloseWrite()
	}()
	replies, err := io.ReadAll(conn)
	testutil.Must(t, err)
	return string(replies)
}

const maxItem = 64 << 10

// A pair is two equal servers, one of which is behind a proxy.
type pair struct {
	direct string
	proxy  *rig
	random *rand.Rand
}

func newPair(t *testing.T) *pair {
	start := time.Now()
	config := weensydb.Config{Cache: true, MaxItemSize: maxItem, Now: func() time.Time { return start }}
	p := &pair{direct: openServer(t, config).MemcacheAddr(), random: rand.New(rand.NewPCG(testutil.Seed(t), 0))}
	p.proxy = startWith(t, Config{Memory: 8 << 20, MaxConns: 100}, Target{Servers: openServer(t, config).MemcacheAddr()})
	return p
}

// tokens matches the CAS tokens of text replies, which differ between servers.
var tokens = regexp.MustCompile(`(?m)^((?:VALUE|ITEM) \S+ \d+ \d+) \d+`)

func (p *pair) compare(t *testing.T, input string) {
	t.Helper()
	proxied, direct := converse(t, p.proxy.addr, input, p.random), converse(t, p.direct, input, p.random)
	if proxied == direct && input[0] != requestMagic {
		return // the regular expression is slow
	}
	normalized := func(replies string) string {
		if input[0] != requestMagic {
			return tokens.ReplaceAllString(replies, "$1")
		}
		packets, err := packet.ReadReplies(strings.NewReader(replies))
		testutil.Must(t, err)
		for i := range packets {
			packets[i].CAS = 0
		}
		return packet.Replies(packets...)
	}
	if got, want := normalized(proxied), normalized(direct); got != want {
		same := 0
		for same < min(len(got), len(want)) && got[same] == want[same] {
			same++
		}
		from := max(0, same-40)
		t.Fatalf("for %.300q, from byte %d the proxy answers\n%.200q and the server\n%.200q", input, from, got[from:], want[from:])
	}
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func randomValue(random *rand.Rand) string {
	return pick(random, "", "7", "x\r\nEND\r\n", "41", strings.Repeat("v", random.IntN(maxItem+maxItem/8)))
}

func randomText(random *rand.Rand) string {
	key, value := pick(random, "a", "b", "q", "c"), randomValue(random)
	noreply, q := pick(random, "", " noreply"), pick(random, "", " q")
	return pick(random,
		fmt.Sprintf("%s %s 3 0 %d%s\r\n%s\r\n", pick(random, "set", "add", "replace", "append"), key, len(value), noreply, value),
		fmt.Sprintf("%s %s b none a\r\n", pick(random, "get", "gets", "gat 50"), key),
		fmt.Sprintf("%s %s %s%s\r\n", pick(random, "incr", "decr", "touch"), key, pick(random, "5", "90", "x"), noreply),
		fmt.Sprintf("delete %s%s\r\n", key, noreply),
		fmt.Sprintf("exch %s b%s\r\n", key, noreply),
		fmt.Sprintf("mg %s k%s%s O1\r\n", key, q, pick(random, "", " v", " v T30", " !")),
		fmt.Sprintf("ms %s %d%s M%s\r\n%s\r\n", key, len(value), q, pick(random, "S", "E", "R"), value),
		fmt.Sprintf("list * after %s%s%s\r\n", key, pick(random, "", " values"), pick(random, "", " limit 1", " x")),
		fmt.Sprintf("md %s%s\r\n", key, q),
		fmt.Sprintf("ma %s%s%s\r\n", key, pick(random, "", " v", " N0 v"), q),
		pick(random, "mn\r\n", "version\r\n", "bogus\r\n", "\r\n", "get\r\n", "stats sizes\r\n", "verbosity 1"+noreply+"\r\n",
			"flush_all"+noreply+"\r\n", "set a 0 0 1\r\nabc\r\n", "set a x 0 5\r\nmn\r\n.\r\n"),
	)
}

func randomPacket(random *rand.Rand) string {
	p := packet.Packet{Key: pick(random, "a", "b", "c"), Opaque: random.Uint32()}
	switch random.IntN(7) {
	case 0:
		p.Op = pick[byte](random, packet.Get, packet.GetQ, packet.GetK, packet.GetKQ, packet.Delete, packet.DeleteQ)
	case 1:
		p.Op = pick[byte](random, packet.Set, packet.SetQ, packet.Add, packet.AddQ, packet.Replace, packet.ReplaceQ)
		p.Extras, p.Value = packet.Words(3, 0), randomValue(random)
	case 2:
		p.Op, p.Value = pick[byte](random, packet.Append, packet.AppendQ, packet.Prepend, packet.PrependQ), "1"
	case 3:
		p.Op, p.Extras = pick[byte](random, packet.Incr, packet.IncrQ, packet.Decr, packet.DecrQ), packet.Counter(2, 9, 0)
	case 4:
		p.Op = pick[byte](random, packet.Touch, packet.Gat, packet.GatQ, packet.GatK, packet.GatKQ)
		p.Extras = packet.Words(50)
	case 5:
		p.Op, p.Key = pick[byte](random, packet.Noop, packet.Version, packet.Flush, packet.FlushQ, 0x7f), ""
	default:
		p.Op, p.Key = packet.Stat, "sizes"
	}
	return packet.Requests(p)
}

func TestRepliesAreThoseOfTheServer(t *testing.T) {
	for name, request := range map[string]func(*rand.Rand) string{"text": randomText, "binary": randomPacket} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t)
			p.proxy.awaitReady()
			for range testutil.Size(20, 60, 2000) {
				var input strings.Builder
				for range 1 + p.random.IntN(100) {
					input.WriteString(request(p.random))
				}
				p.compare(t, input.String())
			}
			// Each pinned client would have opened a connection.
			if dials := p.proxy.counters.Dials.Load(); dials > 10 {
				t.Errorf("the proxy has opened %d connections", dials)
			}
		})
	}
}

func TestUnusualInput(t *testing.T) {
	testutil.Heavy(t)
	p := newPair(t)
	huge := strings.Repeat("v", 2<<20) // more than the proxy holds
	get := packet.Packet{Op: packet.Get, Key: "k"}
	for _, input := range []string{
		set("noreply", "1", "") + "delete noreply\r\nget noreply\r\n",
		set("k", "1", " noreply noreply") + "get k\r\n",
		set("k", "1", "") + "incr k 1 noreply  \r\nexch k noreply\r\nget k\r\n",
		set("k", "1", "") + "incr k 1" + strings.Repeat(" x", 20) + " noreply x noreply\r\nget k\r\n",
		set("a-noreply", "1", " noreply") + "delete  noreply\r\ndelete a-noreply 0  noreply \r\nflush_all noreply\r\nmn\r\n",
		"mg k qq v\r\nmg k q q\r\nmg k v q Oq\r\nmg none Oa q\r\nmn\r\n",
		set("k", "1", "") + set("k", huge, "") + "get k\r\n",
		set("k", "1", "") + set("k", huge, " noreply") + "get k\r\n",
		"set k x 0 1\r\nv\r\nget k\r\n",
		set("k", "1", "") + "get" + strings.Repeat(" none", 1000) + " k\r\n",
		set("k", "1", "") + "get" + strings.Repeat(" none", 300_000) + " k\r\n",
		"mn\r\n" + strings.Repeat("x", 5000) + "\r\nmn\r\n",
		"mn\r\nPOST / HTTP/1.1\r\n\r\n" + set("web", "1", ""),
		"get web\r\nquit\r\nmn\r\n",
		"mn\r\nset k 0 0 5\r\nab",
		strings.Repeat("mn\r\n", 100_000),
		set("k", huge[:maxItem/2], "") + strings.Repeat("get k k k\r\n", 200) + "get" + strings.Repeat(" k", 200) + "\r\n",
		set("k", "1", " noreply") + "begin\r\nincr k 1\r\nabort\r\nget k\r\n",
		"send box 1 noreply\r\na\r\nsend box 1 noreply\r\nb\r\nsend box 1 id noreply\r\nc\r\nmailboxes\r\n",
		"send box 1 noreply\r\nlong\r\nsend box 1 noreply id\r\nd\r\nlock a 1000 0 noreply\r\n",
		packet.Requests(get, packet.Packet{Op: packet.Quit}, get),
		packet.Requests(get, packet.Packet{Op: packet.QuitQ}, get),
		packet.Requests(packet.Packet{Op: packet.SetQ, Key: "k", Extras: packet.Words(0, 0), Value: huge}, get),
		packet.Requests(packet.Packet{Op: 0x7f, Key: "k", Value: "body"}, get),
		packet.Requests(get) + packet.Header(packet.Get, 0, 9, 3) + "abc",
		packet.Requests(get) + "get k\r\n",
	} {
		p.compare(t, input)
	}
}

func TestNoStatePassesBetweenClients(t *testing.T) {
	r := startProxy(t, openServer(t, weensydb.Config{}).MemcacheAddr())
	testutil.Talk(t, r.dial(), "begin\r\n"+set("k", "queued", ""), "OK\r\nQUEUED\r\n")
	testutil.Talk(t, r.dial(), "protocol weensy\r\n", "OK\r\n")
	testutil.Talk(t, r.dial(), "protocol pooled 1\r\n", "OK\r\n")
	r.send("get a\r\n" + set("b", "unread", "") + "get b\r\nset c 0 0 9\r\nabc").Close()
	testutil.Must(t, testutil.Concurrently(20, func(i int) error {
		key := fmt.Sprint("k", i)
		conn := r.dial()
		for j := range 50 {
			value := fmt.Sprint(i, ":", j)
			testutil.Talk(t, conn, set(key, value, " noreply")+"get k "+key+"\r\n", hit(key, value)+"END\r\n")
		}
		return nil
	}))
	if pinned := r.proxy.Usage().Pinned; pinned != 3 {
		t.Errorf("%d clients are pinned, want 3", pinned)
	}
}
