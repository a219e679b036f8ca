package server_test

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/admission"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

var stalledClients = flag.Int("stalled", testutil.Pick(16, 40), "stalled clients of each sort in TestStalledClients")

func setOf(key string, size int) string { return wording{}.set(key, size) }

func valueOf(key string, size int) string {
	return fmt.Sprintf("VALUE %s 0 %d\r\n%s\r\nEND\r\n", key, size, strings.Repeat("v", size))
}

// statOf returns one number of the stats command.
func statOf(t testing.TB, c *conn, name string) int {
	t.Helper()
	return c.statValues(t, "stats").number(t, name)
}

// concurrently runs subtests that mostly wait, without the limit of -parallel.
func concurrently(t *testing.T, tests map[string]func(*testing.T)) {
	var running sync.WaitGroup
	for name, test := range tests {
		running.Go(func() { t.Run(name, test) })
	}
	running.Wait()
}

// A stallSort is what a client sends before it stops sending and reading.
type stallSort struct {
	name, sends string
	counter     string // counts its reclaims; "" if a few dozen such clients cause no pressure
}

func stallSorts() []stallSort {
	return []stallSort{
		{"silent", "", ""},
		{"unread large values", strings.Repeat("get big\r\n", 8), ""},
		{"unread medium values", strings.Repeat("get medium\r\n", 1000), ""},
		{"unread transaction", "begin\r\nget big\r\ncommit\r\n", "reclaimed_replies"},
		{"unread replaced values", setOf("hot", bigSize) + "get hot\r\n", "reclaimed_replies"},
		{"partial upload", setOf("k", bigSize)[:600_000], "reclaimed_requests"},
		{"partial line", "get" + strings.Repeat(" key", 150_000), "reclaimed_requests"},
		{"open transaction", "begin\r\n" + strings.Repeat(setOf("k", 50_000), 12), "reclaimed_transactions"},
		{"transaction after an upload", setOf("k", 600_000) + "begin\r\n" + setOf("k", 600_000), "reclaimed_transactions"},
		{"upload to a held key", setOf("held", 600_000), "reclaimed_waits"},
		{"lock wait after an upload", setOf("k", 600_000) + "lock L 1000 600000\r\n" + strings.Repeat("mn\r\n", 600), ""},
	}
}

// openForStalls opens a database of 64 MiB in which no timeout ends a stall.
func openForStalls(t testing.TB) (*weensydb.DB, *conn) {
	db := openWith(t, func(c *weensydb.Config) { c.Durability = weensydb.DurabilityNone })
	c := dial(t, db.MemcacheAddr())
	c.ask(t, "lock L 3600000\r\nbegin\r\nget held\r\nprepare t\r\n", "LOCKED 1 3600000 0\r\nOK\r\nQUEUED\r\nEND\r\nPREPARED #2\r\n")
	c.ask(t, setOf("big", bigSize)+setOf("medium", 20_000)+setOf("small", 100), strings.Repeat("STORED\r\n", 3))
	return db, c
}

// stall connects n clients that send text and then do nothing.
func stall(t testing.TB, db *weensydb.DB, n int, text string) (clients []*conn) {
	request := []byte(text)
	for range n {
		c := dial(t, db.MemcacheAddr())
		c.tcp().SetReadBuffer(32 << 10)
		go c.Write(request) // the server may not take all of it
		clients = append(clients, c)
	}
	return clients
}

func largeRoundTrips(t testing.TB, c *conn) {
	t.Helper()
	for _, size := range []int{100_000, bigSize} {
		c.ask(t, setOf("mine", size), "STORED\r\n")
		c.ask(t, "get mine\r\n", valueOf("mine", size))
	}
}

// Beside stalled clients of any sort, a healthy one completes every large request, and buffer
// memory stays bounded.
func TestStalledClients(t *testing.T) {
	testutil.SoakOnly(t)
	n := *stalledClients
	if testing.Short() {
		n = 16
	}
	tests := map[string]func(*testing.T){}
	for _, sort := range stallSorts() {
		tests[sort.name] = func(t *testing.T) {
			db, c := openForStalls(t)
			clients := stall(t, db, n, sort.sends)
			rounds, limit := 0, statOf(t, c, "buffer_limit")
			testutil.Retry(t, func() error {
				largeRoundTrips(t, c)
				if n := statOf(t, c, "buffer_bytes"); n > 2*limit {
					t.Fatalf("%d bytes of buffers with a limit of %d", n, limit)
				}
				if rounds++; rounds < 3 || sort.counter != "" && statOf(t, c, sort.counter) == 0 {
					// Readers that interleave can share a value, and then cause no pressure.
					if rounds >= 3 && len(clients) < n+32 && sort.name == "unread replaced values" {
						clients = append(clients, stall(t, db, 1, sort.sends)...)
					}
					return fmt.Errorf("%s is 0", sort.counter)
				}
				return nil
			})
			for _, stalled := range clients {
				stalled.Close()
			}
			c.ask(t, "abort t\r\n", "OK\r\n")
			awaitStat(t, c, "buffer_bytes", func(n int) bool { return n <= limit/2 })
		}
	}
	if n <= 100 && !testing.Short() {
		concurrently(t, tests)
		return
	}
	for _, sort := range stallSorts() {
		t.Run(sort.name, tests[sort.name])
	}
}

// Prompt clients that together need many times the budget all succeed.
func TestPromptClientsWait(t *testing.T) {
	const size = 900_000
	clients := testutil.Size(16, 50, 50)
	set, value := setOf("k", size), valueOf("k", size)
	for name, exchange := range map[string][2]string{
		"get":         {"get k\r\n", value},
		"gat":         {"gat 1000 k\r\n", value},
		"pipeline":    {set + set + "get k\r\n", "STORED\r\nSTORED\r\n" + value},
		"transaction": {"begin\r\n" + set + set + "get k\r\ncommit\r\n", "OK\r\nQUEUED\r\nQUEUED\r\nQUEUED\r\nSTORED\r\nSTORED\r\n" + value + "COMMITTED"},
		"long gat":    {"gats 1000" + strings.Repeat(" "+strings.Repeat("k", 200), 4000) + "\r\n", "END\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			db := openWith(t, func(c *weensydb.Config) { c.Cache, c.Dir = true, "" })
			dial(t, db.MemcacheAddr()).ask(t, set, "STORED\r\n")
			dbtest.InTime(t, admission.StallGrace, func() error {
				errs := make([]error, clients)
				var running sync.WaitGroup
				for i := range clients {
					c := dial(t, db.MemcacheAddr())
					defer c.Close()
					running.Go(func() { errs[i] = c.try(exchange[0], exchange[1]) })
				}
				running.Wait()
				return errors.Join(errs...)
			})
		})
	}
}

// Readers of unchanged items, and small requests for a held key, are not reclaimed under pressure.
func TestPausedReadersAreStreamedTo(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	db, c := openForStalls(t)
	var readers []*conn
	for i := range 20 {
		c.ask(t, setOf(fmt.Sprint("k", i), bigSize), "STORED\r\n")
		readers = append(readers, dial(t, db.MemcacheAddr()))
		readers[i].ask(t, fmt.Sprintf("get k%d\r\n", i), "V")
	}
	waiter := dial(t, db.MemcacheAddr())
	waiter.ask(t, "mn\r\nget held\r\n", "MN\r\n")
	stall(t, db, 12, setOf("k", bigSize)[:600_000])
	expectPositive(t, c, "reclaimed_requests")
	c.ask(t, "abort t\r\n", "OK\r\n")
	waiter.expect(t, "END\r\n")
	for i, reader := range readers {
		reader.expect(t, valueOf(fmt.Sprint("k", i), bigSize)[1:])
	}
}

func expectPositive(t *testing.T, c *conn, stat string) {
	t.Helper()
	awaitStat(t, c, stat, func(n int) bool { return n != 0 })
}

// A reclaimed transaction commits nothing, and its connection stays usable.
func TestReclaimedTransaction(t *testing.T) {
	t.Parallel()
	db, c := openForStalls(t)
	victim := dial(t, db.MemcacheAddr())
	victim.queue(t, []string{setOf("a", 600_000)})
	stall(t, db, 12, setOf("k", bigSize)[:600_000])
	expectPositive(t, c, "reclaimed_transactions")
	victim.ask(t, setOf("b", 1)+"commit\r\nget a b\r\n", "QUEUED\r\nABORTED 1 SERVER_ERROR out of memory storing object\r\nEND\r\n")
}

// BenchmarkBesideStalled reports a healthy client's latency beside 1,000 stalled clients: the longest
// round of a 100 KB and a 1 MB set and get, and the p99 of a small get as a ratio to the quiet value,
// both while their requests are arriving and afterwards. Use -benchtime 20000x.
func BenchmarkBesideStalled(b *testing.B) {
	p99 := func(n int, f func()) time.Duration {
		times := make([]time.Duration, n)
		for i := range times {
			start := time.Now()
			f()
			times[i] = time.Since(start)
		}
		slices.Sort(times)
		return times[n*99/100]
	}
	for _, sort := range stallSorts() {
		b.Run(sort.name, func(b *testing.B) {
			if b.N == 1 {
				return
			}
			db, c := openForStalls(b)
			reply := make([]byte, len(valueOf("small", 100)))
			small := func() {
				c.send(b, "get small\r\n")
				if _, err := io.ReadFull(c.in, reply); err != nil {
					b.Fatal(err)
				}
			}
			quiet := p99(b.N, small)
			stall(b, db, 1000, sort.sends)
			large := p99(20, func() { largeRoundTrips(b, c) })
			arriving := p99(b.N, small)
			deadline := time.Now().Add(time.Minute) // some backlogs are reclaimed at one client per second
			for read := 0; statOf(b, c, "bytes_read") > read+100 && time.Now().Before(deadline); time.Sleep(2 * time.Second) {
				read = statOf(b, c, "bytes_read")
			}
			beside := p99(b.N, small)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(beside.Microseconds()), "small-p99-µs")
			b.ReportMetric(float64(beside)/float64(quiet), "x-quiet")
			b.ReportMetric(float64(arriving)/float64(quiet), "x-quiet-arriving")
			b.ReportMetric(float64(large.Milliseconds()), "large-max-ms")
		})
	}
}
