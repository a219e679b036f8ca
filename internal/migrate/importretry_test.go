package migrate

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/wire"
)

// interfere is a proxy that answers the first request with the prefix itself, and then
// closes that connection if hangUp is set. Values must not contain line feeds.
func interfere(t *testing.T, server, prefix, reply string, hangUp bool) string {
	var used atomic.Bool
	t.Cleanup(func() {
		if !used.Load() {
			t.Errorf("no request started with %q", prefix)
		}
	})
	return testutil.Serve(t, func(conn net.Conn) {
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer upstream.Close()
		go io.Copy(conn, upstream)
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			if !strings.HasPrefix(lines.Text(), prefix) || used.Swap(true) {
				io.WriteString(upstream, lines.Text()+"\r\n")
				continue
			}
			if prefix == "ms" {
				lines.Scan()
			}
			if io.WriteString(conn, reply+"\r\n"); hangUp {
				return
			}
		}
	})
}

func TestImportRetries(t *testing.T) {
	t.Parallel()
	_, source := clitest.Open(t)
	_, target := clitest.Open(t)
	clitest.Invoke(t, "set a 1\nset b 2", "cli", "--server", source)
	for _, c := range clitest.Sample([]struct {
		prefix, reply    string
		atTarget, hangUp bool
	}{
		{"version", "ERROR Too many open connections", false, true},
		{"version", "ERROR Too many open connections", true, true},
		{"lru_crawler", "BUSY currently processing crawler request", false, false},
		{"lru_crawler", "OK\r\nERROR locked try again later", false, false},
		{"lru_crawler", "key=a exp=-1\nERROR locked try again later", false, true},
		{"lru_crawler", "ERROR an unknown error happened", false, false},
		{"mg", "SERVER_ERROR out of memory writing get response", false, false},
		{"mg", "SERVER_ERROR out of memory reading request", false, true},
		{"mg", "SERVER_ERROR refcount overflow during fetch", false, false},
		{"mg", "SERVER_ERROR backend failure", false, false},
		{"ms", "SERVER_ERROR Out of memory during read", true, true},
		{"ms", wire.ErrHeld, true, false},
	}) {
		from, to := source, target
		if c.atTarget {
			to = interfere(t, to, c.prefix, c.reply, c.hangUp)
		} else {
			from = interfere(t, from, c.prefix, c.reply, c.hangUp)
		}
		o := clitest.Invoke(t, "", "import", "--from-memcached", from, "--server", to)
		got := clitest.Invoke(t, "get a\nget b\ndelete a\ndelete b", "cli", "--server", target).Stdout
		if o != (clitest.Outcome{Code: 0, Stdout: "2 items imported\n", Stderr: ""}) || !strings.HasPrefix(got, "1\n2\n") {
			t.Errorf("%+v: %+v, stored %q", c, o, got)
		}
	}
}

func TestBackoffGivesUpOnce(t *testing.T) {
	b, tries := backoff{timeout: 40 * time.Millisecond}, 0
	for _, want := range []int{4, 6} {
		if err := b.run(func() error { tries++; return remote.ReplyError(wire.ErrNoMemory) }); err == nil || tries != want {
			t.Errorf("%v after %d tries, want %d", err, tries, want)
		}
	}
}

func TestImportAltersNothing(t *testing.T) {
	_, target := clitest.Open(t)
	conn := clitest.Connect(t, target)
	clitest.Invoke(t, `{"key":"k","value":"1"}`+"\n"+`{"key":"k","value":"2"}`, "import", "--server", interfere(t, target, "ms", wire.ErrNoMemory, false))
	clitest.Talk(t, conn, "mg k v\r\n", "VA 1\r\n2\r\n") // the retry did not overtake the later line
	clitest.Invoke(t, `{"key":"k","value":"3","stale":true}`, "import", "--server", interfere(t, target, "ms", wire.ErrTooLarge, false))
	clitest.Talk(t, conn, "mg k v\r\n", "VA 1\r\n2\r\n") // the rejected item's mark is not on the old one

	for fields, want := range map[string]string{
		`"value":"","expiry":"2030-01-01 12:00:00.5+0100"`: "<nil>",
		`"value":"","expiry":"2030-01-01T12:00:00"`:        "invalid expiry",
		`"value":"","flags":"7"`:                           `"flags" must be an unsigned`,
		`"value":"\ud83d"`:                                 "unpaired surrogate",
		`"value":"\ude00\ud83d"`:                           "unpaired surrogate",
		`"value":"a","value":"b"`:                          "duplicate field",
		`"value":"a","\u004bey":"b"`:                       "duplicate field",
		`"value":"\ud83d\ude00 \\ud83d \"key\":"`:          "<nil>",
	} {
		if _, err := parseItemLine([]byte(`{"key":"k",` + fields + "}")); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", fields, err, want)
		}
	}
}

// TestImportBatchesRepeatedKeys: a batch for each repetition would cost an fsync each.
func TestImportBatchesRepeatedKeys(t *testing.T) {
	_, target := clitest.Open(t)
	for _, hangUp := range []bool{false, true} {
		c, err := remote.Dial(interfere(t, target, "ms", wire.ErrNoMemory, hangUp), clitest.Patience)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		i := &importer{target: newPipeline(c), tally: &Tally{Out: io.Discard}, keys: map[string]bool{}}
		i.changed.L = &i.mu
		key := fmt.Sprint(hangUp)
		var queued atomic.Int32
		go func() {
			for _, value := range []string{"1", "2"} {
				i.put(&movedItem{key: []byte(key), value: []byte(value)}, itemName{key: key})
				queued.Add(1)
			}
		}()
		testutil.Eventually(t, "two requests are queued", func() bool { return queued.Load() == 2 })
		if err := i.store(i.batch); err != nil || i.tally.stored != 2 {
			t.Errorf("%d stored: %v", i.tally.stored, err)
		}
		clitest.Talk(t, clitest.Connect(t, target), "mg "+key+" v\r\n", "VA 1\r\n2\r\n")
	}
}

func TestImportReportsDeletedValues(t *testing.T) {
	cache, err := weensydb.Open(weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true, Memory: 16 << 20, MaxItemSize: 1 << 10})
	if err != nil {
		t.Fatal(err)
	}
	defer cache.Close()
	_, durable := clitest.OpenIn(t, t.TempDir())
	full := clitest.Memcached(t, "-M", "-m", "2")
	for size := 1; size <= 64<<10; size *= 2 { // each size class takes a page
		clitest.Invoke(t, strings.Repeat("v", size), "set", fmt.Sprint(size), "--server", full)
	}
	for i := range 4 {
		clitest.Invoke(t, strings.Repeat("v", 400<<10), "set", fmt.Sprint("large", i), "--server", full)
	}
	for _, c := range []struct {
		target, reply string
		size          int
		deleted       bool
	}{
		{cache.MemcacheAddr(), "too large", 2 << 10, true},
		{durable, "too large", 1 << 20, false},
		{full, "too large", 1 << 20, true},
		{full, "out of memory", 400 << 10, true},
	} {
		conn, err := remote.Dial(c.target, clitest.Patience)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		var out strings.Builder
		i := newImporter(conn, &Tally{Out: &out})
		i.target.backoff.waited = shortRetry
		for _, size := range []int{1, c.size} {
			i.put(&movedItem{key: []byte("d"), value: make([]byte, size)}, itemName{key: "d"})
		}
		if err := i.finish(nil); err != nil || i.tally.Report(&out) == nil || i.tally.stored != 1 || !strings.Contains(out.String(), c.reply) {
			t.Fatalf("%+v: %v\n%s", c, err, &out)
		}
		gone := clitest.Invoke(t, "", "get", "d", "--server", c.target).Code != exit.CodeOK
		if gone != c.deleted || (strings.Count(out.String(), "any earlier value") == 2) != gone {
			t.Errorf("%+v: gone: %v\n%s", c, gone, &out)
		}
	}
}

func TestImportEveryKeyByte(t *testing.T) {
	source := clitest.Memcached(t)
	_, target := clitest.Open(t)
	from, to := clitest.ConnectTo(t, source), clitest.Connect(t, target)
	key := func(i int) string { return base64.StdEncoding.EncodeToString([]byte{'a', byte(i), 'z'}) }
	for i := range 256 {
		clitest.Talk(t, from, fmt.Sprintf("ms %s 3 b\r\n%03d\r\n", key(i), i), "HD\r\n")
	}
	if o := clitest.Invoke(t, "", "import", "--from-memcached", source, "--server", target); o.Stdout != "256 items imported\n" {
		t.Fatalf("%+v", o)
	}
	for i := range 256 {
		clitest.Talk(t, to, "mg "+key(i)+" b v\r\n", fmt.Sprintf("VA 3\r\n%03d\r\n", i))
	}
}

func TestImportLargeItems(t *testing.T) {
	if testutil.Quick() {
		t.Skip("needs 30 MiB of JSON to exceed the limits")
	}
	db, err := weensydb.Open(weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true, Memory: 16 << 20, MaxItemSize: 3 << 19})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	line := func(key int, text string, n int) string {
		return fmt.Sprintf(`{"key":"%d","value":"%s"}`+"\n", key, strings.Repeat(text, n))
	}
	lines := []string{line(0, "v", 10<<20), line(1, `\u0000`, minItemLine/6+1)} // above and below the raised limit
	for i := range 12 {
		lines = append(lines, line(2+i, "v", 1<<20))
	}
	o := clitest.Invoke(t, strings.Join(lines, ""), "import", "--server", db.MemcacheAddr())
	if !regexp.MustCompile(`^13 items imported\n\d+ evicted .*\n1 not imported: too large`).MatchString(o.Stdout) {
		t.Errorf("%+v", o)
	}
}
