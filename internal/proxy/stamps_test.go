package proxy

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/base/stamp"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

// A lossyLink relays connections to a server, and can cut one instead of passing on a reply to stamped requests.
type lossyLink struct {
	addr   string
	server atomic.Pointer[string]
	losses atomic.Int64 // So many of the next replies are lost.
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// startLossyLink calls lost after each loss.
func startLossyLink(t *testing.T, server string, lost func()) *lossyLink {
	l := new(lossyLink)
	l.server.Store(&server)
	l.addr = testutil.Serve(t, func(client net.Conn) {
		node, err := testutil.Connect(*l.server.Load())
		if err != nil {
			return
		}
		defer node.Close()
		var stamped atomic.Bool
		go func() {
			defer node.Close()
			io.Copy(writerFunc(func(b []byte) (int, error) {
				stamped.Store(stamped.Load() || strings.ContainsRune(string(b), stamp.Mark))
				return node.Write(b)
			}), client)
		}()
		io.Copy(writerFunc(func(b []byte) (int, error) {
			if stamped.Swap(false) && l.losses.Add(-1) >= 0 {
				lost()
				return 0, io.ErrClosedPipe
			}
			return client.Write(b)
		}), node)
	})
	return l
}

func TestLostRepliesChangeNothing(t *testing.T) {
	for name, request := range map[string]func(*rand.Rand) string{"text": randomText, "binary": randomPacket} {
		t.Run(name, func(t *testing.T) {
			start := time.Now()
			config := weensydb.Config{MaxItemSize: maxItem, Now: func() time.Time { return start }}
			config.Elapsed = func() time.Duration { return 0 }
			p := &pair{direct: openServer(t, config).MemcacheAddr(), random: rand.New(rand.NewPCG(testutil.Seed(t), 0))}
			var lost atomic.Int64
			link := startLossyLink(t, openServer(t, config).MemcacheAddr(), func() { lost.Add(1) })
			p.proxy = startWith(t, Config{Memory: 64 << 20, MaxConns: 100}, Target{Servers: link.addr, Timeout: 5 * time.Minute})
			rounds := testutil.Size(30, 200, 5000)
			for range rounds {
				var input strings.Builder
				for range 1 + p.random.IntN(12) {
					input.WriteString(request(p.random))
				}
				link.losses.Store(1 + p.random.Int64N(2))
				p.compare(t, input.String())
			}
			if lost.Load() < int64(rounds/2) {
				t.Errorf("only %d replies were lost", lost.Load())
			}
		})
	}
}

func TestStampIsNotSentToAnotherDatabase(t *testing.T) {
	other := openServer(t, weensydb.Config{}).MemcacheAddr()
	var link *lossyLink
	link = startLossyLink(t, openServer(t, weensydb.Config{}).MemcacheAddr(), func() { link.server.Store(&other) })
	r := startWith(t, Config{Memory: 8 << 20, MaxConns: 100}, Target{Servers: link.addr, Timeout: time.Second})
	r.awaitReady()
	link.losses.Store(1)
	var began time.Time
	testutil.Eventually(t, "a write that is sent before its timeout", func() bool {
		began = time.Now()
		wantClosed(t, r.send(set("k", "v", "")), "")
		return r.counters.Unknown.Load() > 0 || link.server.Load() == &other
	})
	if took := time.Since(began); took < time.Second+stamp.MaxSkew || r.counters.Unknown.Load() != 1 {
		t.Errorf("%d unknown outcomes after %v, want one after the deadline", r.counters.Unknown.Load(), took)
	}
	testutil.Talk(t, testutil.Dial(t, other), "get k\r\n", "END\r\n")
}

func TestLateWriteGetsANewStamp(t *testing.T) {
	var ahead atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	client := startProxy(t, openServer(t, weensydb.Config{Now: now}).MemcacheAddr()).dial()
	testutil.Talk(t, client, set("n", "0", ""), "STORED\r\n")
	ahead.Store(int64(time.Hour))
	testutil.Talk(t, client, "incr n 1\r\nincr n 1 noreply\r\nincr n 1\r\n", "1\r\n3\r\n")
}

// fillNoteBudget invents sessions until the server refuses the first one of a connection.
func fillNoteBudget(t *testing.T, addr string) {
	for session, full := uint64(1), false; !full; {
		conn := testutil.Dial(t, addr)
		io.WriteString(conn, "protocol stamps\r\n")
		var identity uint64
		st := stamp.Stamp{Batch: 1, Life: 600, Mode: stamp.First}
		_, err := fmt.Fscanf(conn, "IDENTITY %x %x\n", &identity, &st.Deadline)
		testutil.Must(t, err)
		st.Deadline += 600_000
		var requests []byte
		for range 1000 {
			session++
			st.Session = session
			requests = append(st.Append(requests), "delete none\r\n"...)
		}
		conn.Write(append(requests, "quit\r\n"...))
		replies, err := io.ReadAll(conn)
		testutil.Must(t, err)
		full = strings.HasPrefix(string(replies), wire.ErrManyStamps)
	}
}

func TestLimitsOfNotesFailNoWrite(t *testing.T) {
	testutil.Heavy(t)
	const writes = 3 * maxStamps
	addr := openServer(t, weensydb.Config{Memory: 16 << 20}).MemcacheAddr()
	r := startProxy(t, addr)
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	input := set("n", "0", "") + strings.Repeat("incr n 1 noreply\r\n", writes) + "gat 0" + strings.Repeat(" none", writes) + " n\r\n"
	for range 2 {
		if got, want := converse(t, r.addr, input, random), "STORED\r\n"+hit("n", fmt.Sprint(writes))+"END\r\n"; got != want {
			t.Fatalf("got %.200q, want %q", got, want)
		}
		fillNoteBudget(t, addr)
	}
}

// Each session that the proxy forgot would keep the notes of its last batch for a minute, and so fill the budget.
func TestLargeBatchesReuseTheirSession(t *testing.T) {
	addr := openServer(t, weensydb.Config{}).MemcacheAddr()
	r := startProxy(t, addr)
	client := r.dial()
	for range 10 {
		testutil.Talk(t, client, strings.Repeat("delete k noreply\r\n", maxStamps)+"mn\r\n", "MN\r\n")
		runtime.GC()
		runtime.GC()
	}
	stats := converse(t, addr, "stats\r\n", rand.New(rand.NewPCG(1, 1)))
	var used int
	_, err := fmt.Sscanf(stats[strings.Index(stats, "stamp_bytes"):], "stamp_bytes %d", &used)
	if err != nil || used > 150*maxStamps {
		t.Errorf("the notes take %d bytes: %v", used, err)
	}
}

func TestOnlyReadsOfItsSlotDelayAWrite(t *testing.T) {
	for read, want := range map[string]int{
		"list a\r\n": 1, "get a b\r\n": 2, "gets a k\r\n": 1, "get a {k}2\n": 1, "mg k v\r\n": 1, "get a\r\n": 2,
	} {
		var requests []request
		for _, text := range []string{read, "delete k\r\n"} {
			var r wire.Request
			parser := wire.Parser{Dialect: wire.Memcache}
			parser.Next([]byte(text), &r)
			requests = append(requests, newRequest(wire.Memcache, &r, []byte(text)))
		}
		if got := batchLength(requests, new(stampSupply), false); got != want {
			t.Errorf("a batch that begins with %q has %d requests, want %d", read, got, want)
		}
	}
}

func TestStampMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{Name: "write-passes-a-read", Test: "TestLostRepliesChangeNothing", File: "stamps.go",
			Old: "q.writes() && (readAll", New: "!active && q.writes() && (readAll"},
		{Name: "copy-has-a-new-stamp", Test: "TestLostRepliesChangeNothing", File: "execute.go",
			Old: "e.stampRequests(u)", New: "if active { e.unstampDeclined() }; e.stampRequests(u)"},
		{Name: "identity-is-ignored", Test: "TestStampIsNotSentToAnotherDatabase", File: "stamps.go",
			Old: "u.identity != e.identity", New: "u.identity != e.identity && !active"},
		{Name: "outcome-is-reported-early", Test: "TestStampIsNotSentToAnotherDatabase", File: "stamps.go",
			Old: "open && e.replyLost", New: "open && e.replyLost && !active"},
	})
}
