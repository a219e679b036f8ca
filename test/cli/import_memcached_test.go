//go:build integration

package cli

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

var (
	movedItems = flag.Int("moved", 0, "items to move from a memcached; 0: some thousands")
	movedSeed  = flag.Uint64("moved-seed", testutil.DefaultSeed(), "seed of their sizes, client flags and times")
)

// maxRelative is the longest TTL, in seconds, that memcached does not take for a Unix time.
const maxRelative = 30 * 24 * 60 * 60

// movedValue is what is known of an item without keeping it.
type movedValue struct {
	flags  uint32
	size   int
	sum    uint32 // CRC-32 of the value
	expiry int64  // Unix s, about; 0: never
}

// fillMemcached stores n items of mixed sizes, client flags and times.
func fillMemcached(t *testing.T, addr string, n int, random *rand.Rand) map[string]movedValue {
	t.Helper()
	conn, err := net.Dial("unix", strings.TrimPrefix(addr, "unix:"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	out := bufio.NewWriterSize(conn, 1<<20)
	items := make(map[string]movedValue, n)
	content := make([]byte, 200_000)
	for i := range content {
		content[i] = byte(random.Uint32())
	}
	for i := range n {
		key := fmt.Appendf(nil, "key:%d", i)
		if i%5 == 0 {
			key = fmt.Appendf(nil, "\x00 binary\xff%d\n", i)
		}
		v := movedValue{size: random.IntN(200)}
		switch {
		case i%1000 == 0:
			v.size = random.IntN(200_000)
		case i%20 == 0:
			v.size = random.IntN(4000)
		}
		at := random.IntN(len(content) - v.size + 1)
		value := content[at : at+v.size]
		v.sum = crc32.ChecksumIEEE(value)
		if i%3 == 0 {
			v.flags = random.Uint32()
		}
		ttl := int64(0)
		switch i % 4 {
		case 1:
			ttl = 600 + random.Int64N(100_000)
		case 2:
			ttl = time.Now().Unix() + maxRelative + random.Int64N(10_000_000) // absolute
		}
		fmt.Fprintf(out, "ms %s %d b F%d T%d q\r\n%s\r\n", base64.StdEncoding.EncodeToString(key), v.size, v.flags, ttl, value)
		items[string(key)] = v
	}
	io.WriteString(out, "mn\r\n")
	if err := out.Flush(); err != nil {
		t.Fatal(err)
	}
	conn.SetReadDeadline(time.Now().Add(testutil.Timeout))
	if reply, err := bufio.NewReader(conn).ReadString('\n'); err != nil || reply != "MN\r\n" {
		t.Fatalf("%q %v", reply, err)
	}
	readExpiries(t, addr, items)
	return items
}

// readExpiries takes from memcached when its items expire.
func readExpiries(t *testing.T, addr string, items map[string]movedValue) {
	t.Helper()
	c, err := remote.Security{}.Dial(addr, testutil.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	n := 0
	err = c.List([]byte("lru_crawler metadump hash\r\n"), wire.ReplyDumped, func(r *wire.Reply) error {
		key, _, err := textconn.ListedKey(r)
		v := items[key]
		if _, bad := fmt.Sscanf(string(bytes.Fields(r.Line)[1]), "exp=%d", &v.expiry); bad != nil {
			return bad
		}
		v.expiry = max(0, v.expiry)
		items[key] = v
		n++
		return err
	})
	if err != nil || n != len(items) {
		t.Fatalf("%d of %d items are in memcached: %v", n, len(items), err)
	}
}

// clockOf tells how many milliseconds memcached's clock, which goes from second to
// second, is behind that of this machine at the moment at which it moves on.
func clockOf(t *testing.T, addr string) (behind int64) {
	t.Helper()
	c, err := remote.Security{}.Dial(addr, testutil.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	first := int64(0)
	for end := time.Now().Add(testutil.Timeout); ; {
		now, here := int64(0), time.Now().UnixMilli()
		err := c.List(c.Dialect.AppendStats(nil, ""), wire.ReplyStat, func(r *wire.Reply) error {
			fmt.Sscanf(string(r.Rest), "time %d", &now)
			return nil
		})
		switch {
		case err != nil || time.Now().After(end):
			t.Fatal("no clock: ", err)
		case first == 0:
			first = now
		case now > first:
			return here - now*1000
		}
	}
}

// TestImportMemcached moves the items of a real memcached: all are there, with their
// flags and, within a second, their times.
func TestImportMemcached(t *testing.T) {
	t.Parallel()
	if *movedItems == 0 {
		*movedItems = testutil.Size(4000, 20_000, 20_000)
	}
	t.Logf("-moved %d -moved-seed %d", *movedItems, *movedSeed)
	from := clitest.Memcached(t, "-m", "2048")
	want := fillMemcached(t, from, *movedItems, rand.New(rand.NewPCG(*movedSeed, 0)))
	db := dbtest.Open(t, weensydb.Config{
		Weensy: []string{"127.0.0.1:0"}, Memcache: []string{"127.0.0.1:0"}, Dir: t.TempDir(), Memory: 2 << 30, SegmentSize: 8 << 20, Durability: weensydb.DurabilityInterval,
	})
	behind := clockOf(t, from)
	began := time.Now()
	o := clitest.Invoke(t, "", "import", "--server", db.MemcacheAddr(), "--from-memcached", from)
	t.Logf("%d items in %.2f s", len(want), time.Since(began).Seconds())
	if o != (clitest.Outcome{Code: 0, Stdout: fmt.Sprintln(len(want), "items imported"), Stderr: ""}) {
		t.Fatalf("%.2000s", fmt.Sprint(o))
	}
	const tolerance = 2000 // ms: what memcached is compared with may be a second off itself
	latest := int64(0)
	for _, line := range clitest.Exported(t, db.MemcacheAddr()) {
		it := parseExported(t, line)
		key, value := it.Key+string(it.KeyBase64), append([]byte(it.Value), it.ValueBase64...)
		w, ok := want[key]
		delete(want, key)
		got := movedValue{it.Flags, len(value), crc32.ChecksumIEEE(value), w.expiry}
		late := int64(0) // ms
		if w.expiry != 0 || !it.Expiry.IsZero() {
			late = it.Expiry.UnixMilli() - w.expiry*1000 - behind
		}
		if !ok || got != w || max(late, -late) > tolerance {
			t.Fatalf("%q: %+v, want %+v; it expires %d ms late", key, got, w, late)
		}
		latest = max(latest, late, -late)
	}
	t.Logf("all expire within %d ms", latest)
	if len(want) > 0 {
		t.Errorf("%d items are missing, such as %q", len(want), slices.Collect(maps.Keys(want))[:1])
	}
}

// TestImportMemcachedTimes: what memcached says is left of an item's time is left of
// it afterwards, within a second.
func TestImportMemcachedTimes(t *testing.T) {
	testutil.SoakOnly(t)
	from := clitest.Memcached(t)
	_, to := clitest.OpenIn(t, t.TempDir())
	times := []int64{10, 1000, maxRelative, time.Now().Unix() + 2*maxRelative}
	conn := testutil.Dial(t, from)
	for i, ttl := range times {
		testutil.Talk(t, conn, fmt.Sprintf("set k%d 0 %d 1\r\nv\r\n", i, ttl), "STORED\r\n")
	}
	clitest.Succeed(t, "", "import", "--server", to, "--from-memcached", from)
	for i := range times {
		a, b := ttlOf(t, from, i), ttlOf(t, to, i)
		if d := a - b; d < -1 || d > 1 || a == 0 {
			t.Errorf("time %d: %d s are left in memcached, %d s afterwards", i, a, b)
		}
	}
}

// ttlOf asks how many seconds are left of an item.
func ttlOf(t *testing.T, addr string, i int) int64 {
	t.Helper()
	left, err := strconv.ParseInt(strings.TrimPrefix(clitest.Ask(t, addr, fmt.Sprintf("mg k%d t", i)), "HD t"), 10, 64)
	check(t, err)
	return left
}

// TestImportFromCache: a server of this program is a memcached, too, and tells the
// marks of its items.
func TestImportFromCache(t *testing.T) {
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true})
	_, to := clitest.OpenIn(t, t.TempDir())
	if o := clitest.Invoke(t, "", "import", "--server", to, "--from-memcached", db.MemcacheAddr()); o != (clitest.Outcome{Code: 0, Stdout: "0 items imported\n", Stderr: ""}) {
		t.Errorf("from an empty one: %+v", o)
	}
	clitest.AllKinds(t, db.MemcacheAddr())
	if o := clitest.Invoke(t, "", "import", "--server", to, "--from-memcached", db.MemcacheAddr()); o != (clitest.Outcome{Code: 0, Stdout: "10 items imported\n", Stderr: ""}) {
		t.Fatalf("%+v", o)
	}
	marks := map[string]bool{}
	for _, line := range clitest.Exported(t, to) {
		it := parseExported(t, line)
		marks[fmt.Sprintf("%s %v %v", it.Key, it.Stale, it.Won)] = true
	}
	for _, want := range []string{"plain false false", "stale true false", "both true true"} {
		if !marks[want] {
			t.Errorf("%s is missing: %v", want, marks)
		}
	}
}

// TestImportRefused: what the target does not take is told, and the rest is moved.
func TestImportRefused(t *testing.T) {
	from := clitest.Memcached(t)
	conn := testutil.Dial(t, from)
	big := strings.Repeat("v", 5000)
	testutil.Talk(t, conn, fmt.Sprintf("set big 0 0 %d\r\n%s\r\n", len(big), big), "STORED\r\n")
	testutil.Talk(t, conn, "set small 0 0 1\r\nv\r\n", "STORED\r\n")
	c := clitest.Small(t.TempDir())
	c.Now = nil
	db := dbtest.Open(t, c)
	o := clitest.Invoke(t, "", "import", "--server", db.MemcacheAddr(), "--from-memcached", from)
	if o.Code != exit.CodeRefused || o.Stdout != "1 item imported\n1 not imported: too large for the server\n" ||
		!strings.HasPrefix(o.Stderr, `weensydb: key "big": SERVER_ERROR object too large`) {
		t.Errorf("%+v", o)
	}
	if o := clitest.Invoke(t, "", "import", "--server", flaky(t, 1), "--from-memcached", from); o.Code != exit.CodeUnreachable || !strings.Contains(o.Stderr, "ended early: 1 item") {
		t.Errorf("a target that goes away: %+v", o)
	}
}

// TestOddMemcacheds: sources that do not what they should.
func TestOddMemcacheds(t *testing.T) {
	t.Parallel() // one case is retried for three seconds
	const version, line = "VERSION 1.6.18\r\n", "key=k exp=-1 la=1 cas=1 fetch=no cls=1 size=1\n"
	const stats = "STAT curr_items 1\r\nEND\r\n"
	for _, c := range clitest.Sample([]struct {
		name        string
		list, items []string // replies of the two connections, after the version and the statistics
		code        int
		want        string
	}{
		{"sound", []string{"OK\r\n" + line + "END\r\n"}, []string{"VA 1 t-1 f0\r\nv\r\n"}, exit.CodeOK, "1 item imported"},
		{"an old one", []string{"BADCLASS invalid class id\r\n", line + "END\r\n"}, []string{"VA 1 t-1 f0\r\nv\r\n"}, exit.CodeOK, "1 item imported"},
		{"nothing there", []string{"NOTSTARTED no items to crawl\r\n"}, nil, exit.CodeOK, "0 items imported"},
		{"busy for a while", []string{"BUSY currently processing crawler request\r\n", line + "END\r\n"}, []string{"VA 1 t-1 f0\r\nv\r\n"}, exit.CodeOK, "1 item imported"},
		{"gone meanwhile", []string{line + "END\r\n"}, []string{"EN\r\n"}, exit.CodeOK, "0 items imported\n1 left out: gone"},
		{"expired meanwhile", []string{line + "END\r\n"}, []string{"VA 1 t0 f0\r\nv\r\n"}, exit.CodeOK, "1 left out: expired"},
		{"just expired", []string{line + "END\r\n"}, []string{"VA 1 t4294967295 f0\r\nv\r\n"}, exit.CodeOK, "1 left out: expired"},
		{"flags that are none", []string{line + "END\r\n"}, []string{"VA 1 t-1 fx\r\nv\r\n"}, exit.CodeUnreachable, "not a reply of this protocol"},
		{"no memory", []string{line + "END\r\n"}, []string{"SERVER_ERROR out of memory writing get response\r\n"}, exit.CodeRefused, "1 not imported: not readable"},
		{"a key that no request can carry", []string{"key=" + strings.Repeat("%20", 200) + " exp=-1\nEND\r\n"}, nil, exit.CodeRefused, "exceeds the key length limit"},
		{"a key that is no key", []string{"key=%zz exp=-1\nEND\r\n"}, nil, exit.CodeRefused, "invalid key in the key listing"},
		{"not allowed", []string{"ERROR metadump not allowed\r\n"}, nil, exit.CodeRefused, "cannot list its keys: ERROR metadump not allowed"},
		{"switched off", []string{"CLIENT_ERROR lru crawler disabled\r\n"}, nil, exit.CodeRefused, "lru crawler disabled"},
		{"another line within", []string{line + "ERROR x\r\n"}, []string{"VA 1 t-1 f0\r\nv\r\n"}, exit.CodeRefused, "the key listing failed with ERROR x"},
		{"the list ends early", []string{line}, []string{"VA 1 t-1 f0\r\nv\r\n"}, exit.CodeUnreachable, "closed the connection"},
		{"a value ends early", []string{line + "END\r\n"}, []string{"VA 10 t-1 f0\r\nv"}, exit.CodeUnreachable, "closed the connection"},
		{"no such thing", []string{"ERROR\r\n"}, nil, exit.CodeRefused, "cannot list its keys: ERROR"},
	}) {
		t.Run(c.name, func(t *testing.T) {
			if c.name == "no memory" {
				testutil.SoakOnly(t)
			}
			_, to := clitest.OpenIn(t, t.TempDir())
			from := twoScripts(t, append([]string{version, stats}, c.list...), append([]string{version}, c.items...))
			says(t, c.code, c.want, "import", "--server", to, "--from-memcached", from)
		})
	}
}

// twoScripts is a script for the first connection and another for the second.
func twoScripts(t *testing.T, first, second []string) (addr string) {
	listener := testutil.Listen(t)
	go func() {
		defer listener.Close()
		for _, replies := range [][]string{first, second} {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				for _, reply := range replies {
					if _, err := conn.Read(make([]byte, 1<<12)); err != nil {
						return
					}
					io.WriteString(conn, reply)
				}
			}()
		}
	}()
	return listener.Addr().String()
}
