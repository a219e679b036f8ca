package cli

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// An exportedItem is a line of an export.
type exportedItem struct {
	Key, Value  string
	KeyBase64   []byte `json:"key_base64"`
	ValueBase64 []byte `json:"value_base64"`
	Flags       uint32
	Expiry      time.Time
	ID          uint64
	CAS         uint64 `json:"cas"`
	Stale, Won  bool
}

func parseExported(t *testing.T, line string) (it exportedItem) {
	t.Helper()
	decoder := json.NewDecoder(strings.NewReader(line))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&it); err != nil {
		t.Fatal(err)
	}
	return it
}

// comparables reduces exported lines to what an import keeps: everything but the ID, with the
// expiry time rounded up to a second.
func comparables(t *testing.T, lines []string) []string {
	var all []string
	for _, line := range lines {
		it := parseExported(t, line)
		it.ID, it.Expiry = 0, it.Expiry.Add(time.Second-1).Truncate(time.Second)
		b, err := json.Marshal(it)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, string(b))
	}
	slices.Sort(all)
	return all
}

// TestExportImport: all that an import can keep is in the other server. A second import
// differs only in the CAS tokens.
func TestExportImport(t *testing.T) {
	t.Parallel()
	_, from := clitest.OpenIn(t, t.TempDir())
	_, to := clitest.OpenIn(t, t.TempDir())
	clitest.AllKinds(t, from)
	file := filepath.Join(t.TempDir(), "f")
	if o := clitest.Invoke(t, "", "export", "--server", from, file); o.Code != exit.CodeOK || !strings.Contains(o.Stdout, "10 items of position 16") {
		t.Fatalf("export: %+v", o)
	}
	want := comparables(t, clitest.Exported(t, from))
	for _, ignored := range []string{`^$`, `"cas":\d+`} {
		equal := func(a, b string) bool {
			re := regexp.MustCompile(ignored)
			return re.ReplaceAllString(a, "") == re.ReplaceAllString(b, "")
		}
		if o := clitest.Invoke(t, "", "import", "--server", to, file); o != (clitest.Outcome{Code: 0, Stdout: "10 items imported\n", Stderr: ""}) {
			t.Fatalf("import: %+v", o)
		}
		if got := comparables(t, clitest.Exported(t, to)); !slices.EqualFunc(got, want, equal) {
			t.Errorf("imported\n%.3000s\nwant\n%.3000s", got, want)
		}
	}

	// What inspect prints of a backup can be imported, too.
	backup := clitest.Invoke(t, "", "backup", "--server", from, "-").Stdout
	lines := clitest.Invoke(t, backup, "inspect", "--records", "-").Stdout
	if o := clitest.Invoke(t, lines, "import", "--server", to); o.Code != exit.CodeOK || o.Stdout != "10 items imported\n" {
		t.Errorf("import of inspect's lines: %+v", o)
	}
}

// TestImportLines: what is wrong with a line is told with its number, and the others
// are imported all the same.
func TestImportLines(t *testing.T) {
	_, memcache := clitest.OpenIn(t, t.TempDir())
	for _, c := range clitest.Sample([]struct{ line, want string }{
		{`{"key":"k","value":"v"}`, ""},
		{"", ""},
		{`{"key_base64":"AP8=","value_base64":"AP8=","flags":7,"cas":9,"stale":true,"won":true,"expiry":"2199-01-01T00:00:00+01:00"}`, ""},
		{`{"key":"k","value":"v"`, "unexpected end of JSON input: write one JSON object per line"},
		{`{"key":"k","value":"v"} {}`, "after top-level value: write one JSON object per line"},
		{`["k"]`, "cannot unmarshal array"},
		{`{"key":"k","value":"v","flag":7}`, `unknown field "flag"`},
		{`{"key":"k","value":7}`, "cannot unmarshal number"},
		{`{"key":"k","value":"v","flags":4294967296}`, "cannot unmarshal number 4294967296"},
		{`{"key":"k","value":"v","flags":-1}`, "cannot unmarshal number -1"},
		{`{"key":"k","value":"v","expiry":"tomorrow"}`, `invalid expiry "tomorrow": expected a time such as 2026`},
		{`{"value":"v"}`, "missing key"},
		{`{"key":"k"}`, `key "k": missing value`},
		{`{"key":"k","key_base64":"aw==","value":"v"}`, "both key and key_base64"},
		{`{"key":"k","value":"v","value_base64":"dg=="}`, "both value and value_base64"},
		{`{"key":"k","value_base64":"!"}`, "illegal base64"},
		{`{"key":"","value":"v"}`, "a key must have 1 to 250 bytes, not 0"},
		{`{"key":"` + strings.Repeat("k", 251) + `","value":"v"}`, "a key must have 1 to 250 bytes, not 251"},
		{"{\"key\":\"k\",\"value\":\"\xff\"}", "invalid UTF-8"},
		{`{"key":"k","value":"` + strings.Repeat("v", 2<<20) + `"}`, "SERVER_ERROR object too large for cache"},
	}) {
		input := "\n" + c.line + "\n" + `{"key":"last","value":"x"}`
		o := clitest.Invoke(t, input, "import", "--server", memcache)
		switch {
		case c.want == "":
			if o.Code != exit.CodeOK || !strings.HasPrefix(o.Stdout, fmt.Sprint(strings.Count(c.line, "{")+1, " item")) || o.Stderr != "" {
				t.Errorf("%.100s: %+v", c.line, o)
			}
		case o.Code != exit.CodeRefused || !strings.HasPrefix(o.Stdout, "1 item imported\n1 not imported: ") ||
			!strings.HasPrefix(o.Stderr, "weensydb: line 2") || !strings.Contains(o.Stderr, c.want) || strings.Count(o.Stderr, "\n") != 1:
			t.Errorf("%.100s: %+v, want %q", c.line, o, c.want)
		}
	}
	if o := clitest.Invoke(t, "", "get", "--server", memcache, "last"); o.Stdout != "x" {
		t.Errorf("the last line: %+v", o)
	}

	o := clitest.Invoke(t, strings.Repeat("bad\n", 1000), "import", "--server", memcache)
	if o.Code != exit.CodeRefused || o.Stdout != "0 items imported\n1000 not imported: not readable\n" || strings.Count(o.Stderr, "\n") != exit.MaxTold+1 {
		t.Errorf("many bad lines: %+v", o)
	}
	o = clitest.Invoke(t, `{"key":"k","value":"v","expiry":"1960-01-01T00:00:00Z"}`, "import", "--server", memcache)
	if o != (clitest.Outcome{Code: 0, Stdout: "0 items imported\n1 left out: expired\n", Stderr: ""}) {
		t.Errorf("an expired item: %+v", o)
	}
}

// TestImportMistakes: command lines that cannot work.
func TestImportMistakes(t *testing.T) {
	weensy, memcache := clitest.Open(t)
	for _, c := range clitest.Sample([]struct {
		args []string
		code int
		want string
	}{
		{[]string{"--server", clitest.WithoutProtocol(t, weensy)}, exit.CodeUsage, "import needs the memcache listener"},
		{[]string{"--server", memcache, filepath.Join(t.TempDir(), "missing")}, exit.CodeUsage, syscall.ENOENT.Error()},
		{[]string{"--server", memcache, t.TempDir()}, exit.CodeRefused, "is a directory"},
		{[]string{"--server", memcache, "--from-memcached", memcache}, exit.CodeUsage, "is also the target server"},
		{[]string{"--server", weensy, "--from-memcached", memcache}, exit.CodeUsage, "is also the target server"},
		{[]string{"--server", memcache, "--from-memcached", weensy}, exit.CodeUsage, "is also the target server"},
		{[]string{"--server", memcache, "--from-memcached", clitest.WithoutProtocol(t, weensy)}, exit.CodeUsage, "import needs the memcache listener"},
		{[]string{"--server", memcache, "--from-memcached", "x:1", "f"}, exit.CodeUsage, "not both"},
		{[]string{"--server", memcache, "--from-memcached", "localhost"}, exit.CodeUsage, "must be host:port"},
		{[]string{"--server", memcache, "--from-memcached", "unix:/no/such"}, exit.CodeUnreachable, "--from-memcached: no server at unix:/no/such"},
	}) {
		o := clitest.Invoke(t, "", append([]string{"import"}, c.args...)...)
		if o.Code != c.code || !strings.Contains(o.Stderr, c.want) {
			t.Errorf("%q: %+v, want %d and %q", c.args, o, c.code, c.want)
		}
	}
}

// flaky is a server of the memcache listener that answers so many stores, and then
// closes.
func flaky(t *testing.T, stores int) (addr string) {
	return testutil.Serve(t, func(conn net.Conn) {
		lines := bufio.NewScanner(conn)
		for left := stores; left > 0 && lines.Scan(); {
			switch {
			case strings.HasPrefix(lines.Text(), "version"):
				io.WriteString(conn, "VERSION 1.6.99\r\n")
			case strings.HasPrefix(lines.Text(), "ms "):
				io.WriteString(conn, "HD\r\n")
				left--
			}
		}
		if runtime.GOOS == "windows" { // there, a reset would discard the replies that the client has not read
			conn.(*net.TCPConn).CloseWrite()
			io.Copy(io.Discard, conn)
		}
	})
}

// TestImportServerGone: it is told how many items the server had taken, and nothing
// hangs, however much there was to send.
func TestImportServerGone(t *testing.T) {
	line := `{"key":"k","value":"` + strings.Repeat("v", 1000) + `"}` + "\n"
	for _, lines := range []int{8, 10_000} {
		o := clitest.Invoke(t, strings.Repeat(line, lines), "import", "--server", flaky(t, 7))
		if o.Code != exit.CodeUnreachable || o.Stdout != "" || !strings.Contains(o.Stderr, "the import ended early: 7 items imported") {
			t.Errorf("%d lines: %+v", lines, o)
		}
	}
}

// TestImportSlowInput: what was read is stored before more is waited for.
func TestImportSlowInput(t *testing.T) {
	weensy, memcache := clitest.Open(t)
	r, w := testutil.Pipe(t)
	code := make(chan int)
	go func() {
		code <- clitest.Run([]string{"import", "--server", memcache}, r, io.Discard, io.Discard)
	}()
	for i := range 3 {
		fmt.Fprintf(w, "{\"key\":\"k%d\",\"value\":\"v\"}\n", i)
		testutil.Eventually(t, "the item is there", func() bool {
			return clitest.Invoke(t, "", "get", "--server", weensy, fmt.Sprint("k", i)).Stdout == "v"
		})
	}
	w.Close()
	if got := <-code; got != exit.CodeOK {
		t.Errorf("exit code %d", got)
	}
}

// TestLongBinaryKey moves a key that only a binary client or base64 can name.
func TestLongBinaryKey(t *testing.T) {
	t.Parallel()
	_, first := clitest.Open(t)
	_, second := clitest.Open(t)
	key := `"key":"` + strings.Repeat(" ", 250) + `"`
	clitest.Invoke(t, "{"+key+`,"value":"v"}`, "import", "--server", first)
	o := clitest.Invoke(t, "", "import", "--server", second, "--from-memcached", first)
	if lines := clitest.Exported(t, second); o.Code != 0 || len(lines) != 1 || !strings.Contains(lines[0], key) {
		t.Errorf("%+v, and the export is %q", o, lines)
	}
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
			to = clitest.Interfere(t, to, c.prefix, c.reply, c.hangUp)
		} else {
			from = clitest.Interfere(t, from, c.prefix, c.reply, c.hangUp)
		}
		o := clitest.Invoke(t, "", "import", "--from-memcached", from, "--server", to)
		got := clitest.Invoke(t, "get a\nget b\ndelete a\ndelete b", "cli", "--server", target).Stdout
		if o != (clitest.Outcome{Code: 0, Stdout: "2 items imported\n", Stderr: ""}) || !strings.HasPrefix(got, "1\n2\n") {
			t.Errorf("%+v: %+v, stored %q", c, o, got)
		}
	}
}

func TestImportAltersNothing(t *testing.T) {
	_, target := clitest.Open(t)
	conn := testutil.Dial(t, target)
	clitest.Invoke(t, `{"key":"k","value":"1"}`+"\n"+`{"key":"k","value":"2"}`, "import", "--server", clitest.Interfere(t, target, "ms", wire.ErrNoMemory, false))
	testutil.Talk(t, conn, "mg k v\r\n", "VA 1\r\n2\r\n") // the retry did not overtake the later line
	clitest.Invoke(t, `{"key":"k","value":"3","stale":true}`, "import", "--server", clitest.Interfere(t, target, "ms", wire.ErrTooLarge, false))
	testutil.Talk(t, conn, "mg k v\r\n", "VA 1\r\n2\r\n") // the rejected item's mark is not on the old one
}

func TestImportEveryKeyByte(t *testing.T) {
	source := clitest.Memcached(t)
	_, target := clitest.Open(t)
	from, to := testutil.Dial(t, source), testutil.Dial(t, target)
	key := func(i int) string { return base64.StdEncoding.EncodeToString([]byte{'a', byte(i), 'z'}) }
	for i := range 256 {
		testutil.Talk(t, from, fmt.Sprintf("ms %s 3 b\r\n%03d\r\n", key(i), i), "HD\r\n")
	}
	if o := clitest.Invoke(t, "", "import", "--from-memcached", source, "--server", target); o.Stdout != "256 items imported\n" {
		t.Fatalf("%+v", o)
	}
	for i := range 256 {
		testutil.Talk(t, to, "mg "+key(i)+" b v\r\n", fmt.Sprintf("VA 3\r\n%03d\r\n", i))
	}
}

func TestImportLargeItems(t *testing.T) {
	testutil.SoakOnly(t)
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true, Memory: 16 << 20, MaxItemSize: 3 << 19})
	line := func(key int, text string, n int) string {
		return fmt.Sprintf(`{"key":"%d","value":"%s"}`+"\n", key, strings.Repeat(text, n))
	}
	lines := []string{line(0, "v", 10<<20), line(1, `\u0000`, 8<<20/6+1)} // above and below the raised limit
	for i := range 12 {
		lines = append(lines, line(2+i, "v", 1<<20))
	}
	o := clitest.Invoke(t, strings.Join(lines, ""), "import", "--server", db.MemcacheAddr())
	if !regexp.MustCompile(`^13 items imported\n\d+ evicted .*\n1 not imported: too large`).MatchString(o.Stdout) {
		t.Errorf("%+v", o)
	}
}

func TestExportKeepsText(t *testing.T) {
	_, server := clitest.OpenIn(t, t.TempDir())
	clitest.Invoke(t, "€\u2028\u202e", "set", "k", "--server", server)
	if o := clitest.Invoke(t, "", "export", "--server", server); !strings.Contains(o.Stdout, `"value":"€\u2028\u202e"`) {
		t.Errorf("%+v", o)
	}
}
