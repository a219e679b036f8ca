package migrate

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// comparable makes of an exported line what an import keeps: all but the ID, and the
// second after which the item expires.
func comparable(t *testing.T, line string) string {
	t.Helper()
	var l itemLine
	if err := json.Unmarshal([]byte(line), &l); err != nil {
		t.Fatal(err)
	}
	l.ID = 0
	if l.Expiry != "" {
		at, err := time.Parse(time.RFC3339, l.Expiry)
		if err != nil {
			t.Fatal(err)
		}
		l.Expiry = at.Add(time.Second - 1).Truncate(time.Second).Format(time.RFC3339)
	}
	b, err := json.Marshal(l)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func comparables(t *testing.T, lines []string) []string {
	var all []string
	for _, line := range lines {
		all = append(all, comparable(t, line))
	}
	slices.Sort(all)
	return all
}

// TestExportImport: all that an import can keep is in the other server. A second import
// differs only in the CAS tokens.
func TestExportImport(t *testing.T) {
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
		{`{"key":"k","value":"v"`, "unexpected EOF"},
		{`{"key":"k","value":"v"} {}`, "unexpected data after the object"},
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
	o = clitest.Invoke(t, `{"key":"k","value":"v","expiry":"2099-01-01T00:00:00Z"}`, "import", "--server", memcache)
	if o.Code != exit.CodeOK || !strings.Contains(o.Stdout, "1 of those imported expire on 2038-01-19") {
		t.Errorf("an item that lives longer than the protocol: %+v", o)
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
		{[]string{"--server", memcache, "/no/such"}, exit.CodeUsage, "no such file"},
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
	r, w := clitest.Pipe(t)
	code := make(chan int)
	go func() {
		code <- clitest.Run([]string{"import", "--server", memcache}, r, io.Discard, io.Discard)
	}()
	for i := range 3 {
		fmt.Fprintf(w, "{\"key\":\"k%d\",\"value\":\"v\"}\n", i)
		for end := time.Now().Add(clitest.Patience); clitest.Invoke(t, "", "get", "--server", weensy, fmt.Sprint("k", i)).Stdout != "v"; {
			if time.Now().After(end) {
				t.Fatal("the item is not there")
			}
		}
	}
	w.Close()
	if got := <-code; got != exit.CodeOK {
		t.Errorf("exit code %d", got)
	}
}

func TestExptime(t *testing.T) {
	const now = 1_800_000_000_500 // Unix ms
	for _, c := range []struct {
		expiry        int64
		want          int64
		expired, late bool
	}{
		{expiry: 0, want: 0},
		{expiry: now, expired: true},
		{expiry: now - 1, expired: true},
		{expiry: now + 1, want: 1_800_000_001},
		{expiry: now + 500, want: 1_800_000_001},
		{expiry: now + 501, want: 1_800_000_002},
		{expiry: math.MaxInt32 * 1000, want: math.MaxInt32},
		{expiry: math.MaxInt32*1000 + 1, want: math.MaxInt32, late: true},
	} {
		it := movedItem{expiry: c.expiry}
		if got, expired, late := it.exptime(now); expired != c.expired || late != c.late || !expired && got != c.want {
			t.Errorf("%+v: %d %v %v", c, got, expired, late)
		}
	}
}

// FuzzItemLine: no line makes parseItemLine panic, and what it accepts comes back as
// it was.
func FuzzItemLine(f *testing.F) {
	f.Add([]byte(`{"key":"k","flags":7,"expiry":"2026-01-01T00:00:00.001Z","id":1,"cas":9,"stale":true,"won":true,"value":"v"}`))
	f.Add([]byte(`{"key_base64":"AA==","value_base64":""}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		it, err := parseItemLine(line)
		if err != nil {
			return
		}
		l := itemLine{dumpedItem: dumpedItem{Flags: it.flags, CAS: it.cas, Stale: it.stale, Won: it.won}}
		l.Key, l.KeyBase64 = TextOrBytes(it.key)
		l.Value, l.ValueBase64 = TextOrBytes(it.value)
		again, err := json.Marshal(l)
		if err != nil {
			t.Fatal(err)
		}
		back, err := parseItemLine(again)
		back.expiry = it.expiry
		if err != nil || !bytes.Equal(back.key, it.key) || !bytes.Equal(back.value, it.value) || back.flags != it.flags || back.cas != it.cas {
			t.Errorf("%q: %q: %v", line, again, err)
		}
	})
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
