package server_test

import (
	"encoding/base64"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

func openStatsCache(t *testing.T, adjust func(*weensydb.Config)) *conn {
	db := openWith(t, func(c *weensydb.Config) {
		if c.Cache, c.Dir = true, ""; adjust != nil {
			adjust(c)
		}
	})
	return dial(t, db.MemcacheAddr())
}

// rows sends a request and returns the lines before END.
func (c *conn) rows(t testing.TB, request string) (rows []string) {
	t.Helper()
	c.send(t, request+"\r\n")
	for {
		line, err := readLine(c.in)
		if err != nil || strings.Contains(line, "ERROR") {
			t.Fatalf("%s: %q, %v", request, line, err)
		}
		if line == "END" {
			return rows
		}
		rows = append(rows, line)
	}
}

type statValues map[string]string

func (c *conn) statValues(t testing.TB, request string) statValues {
	t.Helper()
	values := statValues{}
	for _, row := range c.rows(t, request) {
		words := strings.Split(row, " ")
		if len(words) != 3 || words[0] != "STAT" {
			t.Fatalf("%s: malformed line %q", request, row)
		}
		values[words[1]] = words[2]
	}
	return values
}

func (v statValues) number(t testing.TB, name string) int {
	t.Helper()
	n, err := strconv.Atoi(v[name])
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// want checks pairs of name and value.
func (v statValues) want(t *testing.T, pairs string) {
	t.Helper()
	for pair := range slices.Chunk(strings.Fields(pairs), 2) {
		if v[pair[0]] != pair[1] {
			t.Errorf("%s is %q, want %s", pair[0], v[pair[0]], pair[1])
		}
	}
}

const (
	forgingKey = "a b\r\nEND\r\n\x1b%:x"
	escapedKey = "a%20b%0D%0AEND%0D%0A%1B%25:x"
)

var forgingBase64 = base64.StdEncoding.EncodeToString([]byte(forgingKey))

func TestCacheDump(t *testing.T) {
	t.Parallel()
	c := openStatsCache(t, func(c *weensydb.Config) { c.Now = func() time.Time { return time.Unix(2_000_000_000, 0) } })
	c.ask(t, "ms "+forgingBase64+" 1 b\r\nx\r\nset 100%é 5 60 3\r\nabc\r\nset dead 0 -1 1\r\nx\r\n", "HD\r\nSTORED\r\nSTORED\r\n")
	want := []string{"ITEM " + escapedKey + " [1 b; 0 s]", "ITEM 100%é [3 b; 2000000060 s]"}
	var sets strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&sets, "set k%d 0 0 %d noreply\r\n%s\r\n", i, i%200, strings.Repeat("x", i%200))
		want = append(want, fmt.Sprintf("ITEM k%d [%d b; 0 s]", i, i%200))
	}
	c.send(t, sets.String())
	if got := c.rows(t, "stats cachedump 1 0 0"); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Errorf("got %d items, want %d; the first: %q", len(got), len(want), got[0])
	}
	for _, limit := range []int{1, 777} {
		if got := c.rows(t, fmt.Sprint("stats cachedump 1 ", limit)); len(got) != limit {
			t.Errorf("got %d items with a limit of %d", len(got), limit)
		}
	}
}

func TestDetailIsEscapedAndLimited(t *testing.T) {
	t.Parallel()
	c := openStatsCache(t, nil)
	c.ask(t, "stats detail on\r\nmg "+forgingBase64+" b\r\n", "OK\r\nEN\r\n")
	var deletes strings.Builder
	for i := range 1100 {
		fmt.Fprintf(&deletes, "delete p%d:k noreply\r\n", i)
	}
	c.send(t, deletes.String())
	rows := c.rows(t, "stats detail dump")
	if len(rows) != 1024 || rows[0] != "PREFIX "+strings.TrimSuffix(escapedKey, ":x")+" get 1 hit 0 set 0 del 0" {
		t.Errorf("got %d prefixes; the first: %q", len(rows), rows[0])
	}
	c.statValues(t, "stats").want(t, "detail_dropped 77")
}

// TestHotKeys is not parallel: its 100,000 requests must be served within one timeout, also under
// the race detector.
func TestHotKeys(t *testing.T) {
	testutil.Heavy(t)
	c := openStatsCache(t, nil)
	// Sampling at a fixed interval would always hit the hot key in this pattern, or never.
	var pattern strings.Builder
	for i := range 100 {
		if i%2 == 0 {
			fmt.Fprintf(&pattern, "mg %s b q\r\n", forgingBase64)
		} else {
			fmt.Fprintf(&pattern, "mg cold%d q\r\n", i)
		}
	}
	for _, detail := range []string{"off", "on"} {
		c.ask(t, "stats reset\r\nstats detail "+detail+"\r\n", "RESET\r\nOK\r\n")
		if v := c.statValues(t, "stats hotkeys"); v["1:key"] != "" {
			t.Errorf("after a reset: %v", v)
		}
		c.send(t, strings.Repeat(pattern.String(), 1000))
		v := c.statValues(t, "stats hotkeys")
		if n := v.number(t, "1:requests"); v["1:key"] != escapedKey || n < 35_000 || n > 65_000 || v["21:key"] != "" {
			t.Errorf("detail %s, 50,000 requests: %v", detail, v)
		}
	}
}

// slowEntries returns the entries of the slow log that have the given commands.
func (c *conn) slowEntries(t *testing.T, commands string) (entries []statValues) {
	t.Helper()
	all := c.statValues(t, "stats slowlog")
	for name, value := range all {
		if id, ok := strings.CutSuffix(name, "commands"); ok && value == commands {
			e := statValues{}
			for name, value := range all {
				if field, ok := strings.CutPrefix(name, id); ok {
					e[field] = value
				}
			}
			entries = append(entries, e)
		}
	}
	return entries
}

func TestSlowLogShowsNoSecrets(t *testing.T) {
	t.Parallel()
	testutil.NeedFineClock(t)
	db := openWithUsers(t, func(c *weensydb.Config) { c.SlowThreshold = time.Nanosecond })
	c := db.dial(t, db.MemcacheAddr())
	c.ask(t, "set secret 0 0 10\r\napp secret\r\n", "STORED\r\n")
	c.ask(t, "secret\r\n", "ERROR\r\n")
	c.ask(t, "ms "+forgingBase64+" 6 b\r\nsecret\r\n", "HD\r\n")
	db.dial(t, db.MemcacheAddr()).ask(t, "auth secret secret\r\n", authFailure)
	admin := db.as(t, "root")
	if rows := strings.Join(admin.rows(t, "stats slowlog"), "\n"); strings.Contains(rows, "secret") || !strings.Contains(rows, "commands auth") {
		t.Errorf("the slow log:\n%s", rows)
	}
	entries := admin.slowEntries(t, "ms")
	if len(entries) != 1 {
		t.Fatalf("entries for ms: %v", entries)
	}
	entries[0].want(t, "key "+escapedKey+" requests 1 user app addr tcp:"+c.LocalAddr().String())
	admin.statValues(t, "stats").want(t, "auth_cmds 3 auth_errors 1")
	admin.statValues(t, "stats settings").want(t, "auth_enabled_sasl yes ssl_enabled no")
	if conns := strings.Join(admin.rows(t, "stats conns"), "\n"); !strings.Contains(conns, ":user app") {
		t.Errorf("stats conns:\n%s", conns)
	}
	admin.ask(t, "stats reset\r\n", "RESET\r\n")
	if entries := admin.slowEntries(t, "ms"); len(entries) != 0 {
		t.Errorf("after a reset: %v", entries)
	}
}

func TestSlowLogAndWaits(t *testing.T) {
	t.Parallel()
	testutil.NeedFineClock(t)
	db := openWith(t, func(c *weensydb.Config) { c.SlowThreshold = time.Nanosecond })
	c, receiver, reader := dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	c.send(t, "begin\r\nset held 0 0 1\r\nx\r\nprepare tx\r\n")
	c.rows(t, "prepared")
	receiver.ask(t, "version\r\ntake box 3600000 3600000\r\n", "VERSION ")
	reader.ask(t, "mn\r\nmg held\r\n", "MN\r\n")
	waiting := time.Now()
	c.ask(t, "recv nothing 100\r\n", "EMPTY\r\n")
	released := time.Now()
	c.send(t, "commit tx\r\nsend box 1\r\nx\r\n")
	c.rows(t, "prepared")
	reader.expect(t, "HD\r\n")
	readLine(receiver.in)
	receiver.expect(t, "MESSAGE")
	sinceRelease := time.Since(released)

	if e := c.slowEntries(t, "mg"); len(e) != 1 || e[0]["key"] != "held" || e[0].number(t, "duration_us") < int(released.Sub(waiting).Microseconds()) {
		t.Errorf("the wait of %v for a held key counts: %v", released.Sub(waiting), e)
	}
	if e := c.slowEntries(t, "take"); len(e) != 1 || e[0]["key"] != "box" || e[0].number(t, "duration_us") > int(sinceRelease.Microseconds()) {
		t.Errorf("only the %v since the message was sent count: %v", sinceRelease, e)
	}
}

func TestMemoryStats(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	var seconds atomic.Int64
	seconds.Store(2_000_000_000)
	c := openStatsCache(t, func(c *weensydb.Config) {
		c.Memory, c.Now = 16<<20, func() time.Time { return time.Unix(seconds.Load(), 0) }
	})
	fill := func(prefix string, n, exptime int) {
		for i := range n {
			c.send(t, fmt.Sprintf("set %s%05d 0 %d 4000 noreply\r\n%04000d\r\n", prefix, i, exptime, 0))
		}
		c.ask(t, "mn\r\n", "MN\r\n")
	}
	fill("a", 100, 1000)
	seconds.Add(7)
	c.statValues(t, "stats items").want(t, "items:1:number 100 items:1:age 7 items:1:evicted 0")
	slabs := c.statValues(t, "stats slabs")
	slabs.want(t, "1:chunk_size 4032 1:used_chunks 100 1:cmd_set 100")
	room := slabs.number(t, "1:free_chunks")
	if pages := slabs.number(t, "1:total_pages"); room < 1000 || slabs.number(t, "1:total_chunks") != room+100 || pages < 50 || pages > 300 {
		t.Errorf("stats slabs: %v", slabs)
	}

	fill("b", 2*room, 0)
	items := c.statValues(t, "stats items")
	if n := items.number(t, "items:1:evicted"); n < room || items.number(t, "items:1:evicted_unfetched") != n || items.number(t, "items:1:evicted_nonzero") == 0 {
		t.Errorf("stats items: %v", items)
	}
	if free := c.statValues(t, "stats slabs").number(t, "1:free_chunks"); free > room/10 {
		t.Errorf("a full cache has room for %d items", free)
	}
	seconds.Add(5)
	evicted := func() int { return c.statValues(t, "stats items").number(t, "items:1:evicted") }
	for i, before := 0, evicted(); evicted() == before && i < room; i++ { // The first writes may find free space.
		fill(fmt.Sprint("c", i, "-"), 1, 0)
	}
	c.statValues(t, "stats items").want(t, "items:1:evicted_time 5")

	stored := c.statValues(t, "stats").number(t, "curr_items")
	c.ask(t, "stats reset\r\nflush_all\r\n", "RESET\r\nOK\r\n")
	c.statValues(t, "stats items").want(t, "items:1:evicted 0 items:1:evicted_unfetched 0")
	c.statValues(t, "stats slabs").want(t, "1:cmd_set 0")
	testutil.Eventually(t, "the first flushed items are reclaimed", func() bool { return c.statValues(t, "stats").number(t, "reclaimed") > 0 })
	if v := c.statValues(t, "stats"); v.number(t, "reclaimed")+v.number(t, "curr_items") != stored {
		t.Errorf("of %d items, %s are reclaimed and %s left", stored, v["reclaimed"], v["curr_items"])
	}
}

// TestRefusedWritesAndSettings runs alone. A full table sweeps its buckets before it refuses a write,
// which takes seconds with the build tag lockcheck, and ten times as long beside other tests.
func TestRefusedWritesAndSettings(t *testing.T) {
	c := openStatsCache(t, func(c *weensydb.Config) { c.Memory, c.NoEviction, c.DisableFlush = 16<<20, true, true })
	c.ask(t, fmt.Sprintf("set big 0 0 %d\r\n%s\r\n", 2<<20, strings.Repeat("x", 2<<20)), "SERVER_ERROR object too large for cache\r\n")
	refused, value := 0, strings.Repeat("x", 500_000)
	for i := 0; refused < 2; i++ {
		c.send(t, fmt.Sprintf("set k%d 0 0 %d\r\n%s\r\n", i, len(value), value))
		if line, err := readLine(c.in); err != nil {
			t.Fatal(err)
		} else if line != "STORED" {
			refused++
		}
	}
	v := c.statValues(t, "stats")
	v.want(t, "store_too_large 1 store_no_memory 2 evictions 0")
	if !regexp.MustCompile(`^\d+\.\d{6}$`).MatchString(v["rusage_user"]) || v["rusage_user"] == "0.000000" {
		t.Errorf("rusage_user is %q", v["rusage_user"])
	}
	c.statValues(t, "stats items").want(t, "items:1:outofmemory 2")
	c.statValues(t, "stats settings").want(t, fmt.Sprintf("evictions off eviction_policy none flush_enabled no dump_enabled yes tcpport %d inter %s domain_socket NULL",
		c.RemoteAddr().(*net.TCPAddr).Port, c.RemoteAddr()))
}

func TestSettingsNameTheCacheFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "saved")
	rows := openStatsCache(t, func(c *weensydb.Config) { c.CacheFile = file }).rows(t, "stats settings")
	if !slices.ContainsFunc(rows, regexp.MustCompile(`^STAT memory_file \S+saved$`).MatchString) {
		t.Errorf("no memory_file in %q", rows)
	}
}
