package kv

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cli/session"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

func TestSplitWords(t *testing.T) {
	for _, c := range []struct {
		line string
		want []string
		err  error
	}{
		{"", nil, nil},
		{" \t\r\n", nil, nil},
		{"get k\n", []string{"get", "k"}, nil},
		{" set  k\tv ", []string{"set", "k", "v"}, nil},
		{`set k "a b"`, []string{"set", "k", "a b"}, nil},
		{`set k 'a "b" \n'`, []string{"set", "k", `a "b" \n`}, nil},
		{`set k "it's"`, []string{"set", "k", "it's"}, nil},
		{`set k ""`, []string{"set", "k", ""}, nil},
		{`set k a"b c"d`, []string{"set", "k", "ab cd"}, nil},
		{`set k a\ b\n\r\t\\\"\'`, []string{"set", "k", "a b\n\r\t\\\"'"}, nil},
		{`set k "a\nb"`, []string{"set", "k", "a\nb"}, nil},
		{`set k "a`, nil, errQuote},
		{`set k 'a`, nil, errQuote},
		{`set k a\`, nil, errEscape},
		{`set k \x`, nil, errEscape},
	} {
		got, err := splitWords(c.line)
		if err != c.err || !slices.Equal(got, c.want) {
			t.Errorf("%q: %q %v, want %q %v", c.line, got, err, c.want, c.err)
		}
	}
}

// testPrompt is a prompt whose output is kept.
func testPrompt(server string) (p *prompt, stdout, stderr *bytes.Buffer) {
	stdout, stderr = new(bytes.Buffer), new(bytes.Buffer)
	p = newPrompt(session.New(nil, stdout, stderr), session.Target{Server: server, Timeout: testutil.Timeout})
	return p, stdout, stderr
}

func TestComplete(t *testing.T) {
	p, _, _ := testPrompt("")
	for _, c := range []struct {
		line string
		want []string
	}{
		{"s", []string{"send", "set", "snapshot", "stats"}},
		{"qu", []string{"quit"}},
		{"bogus", nil},
		{"help s", []string{"send", "set", "snapshot", "stats"}},
		{"stats s", []string{"settings", "slabs", "sizes", "slowlog"}},
		{"stats items ", nil},
		{"get --", []string{"--server", "--timeout", "--json"}},
		{"add k v --t", []string{"--timeout", "--ttl"}},
		{"t", []string{"top", "touch", "ttl"}},
		{"get k", nil},
		{"bogus --", nil},
	} {
		var got []string
		pairs := p.complete(c.line)
		for i := 0; i < len(pairs); i += 2 {
			got = append(got, pairs[i])
		}
		slices.Sort(got)
		if slices.Sort(c.want); !slices.Equal(got, c.want) {
			t.Errorf("%q: %q, want %q", c.line, got, c.want)
		}
	}
	if got := p.complete(""); len(got) != 2*len(p.model.Children) {
		t.Errorf("an empty line: %q", got)
	}
	if got := p.complete("set"); len(got) != 2 || got[1] != "Store a value." {
		t.Errorf("what set means: %q", got)
	}
}

func TestHint(t *testing.T) {
	p, _, _ := testPrompt("")
	for line, want := range map[string]string{
		"":               "",
		"se":             "set  send",
		"s":              "set  send  stats  snapshot",
		"set":            "set KEY [VALUE]: Store a value.",
		"set k v":        "set KEY [VALUE]: Store a value.",
		" exch a":        "exch KEY1 KEY2: Swap the values of two keys atomically.",
		"exit":           "quit: Exit the prompt.",
		"bogus":          "",
		"bogus argument": "no such command: type 'help'",
	} {
		if got := p.hint(line); got != want {
			t.Errorf("%q: %q, want %q", line, got, want)
		}
	}
}

// TestReconnect: a server that went away is noticed before a command is sent to
// it, and the command goes to its successor. A script waits for that.
func TestReconnect(t *testing.T) {
	addr := "unix:" + filepath.Join(testutil.SocketDir(t), "s")
	open := func() *weensydb.DB {
		return dbtest.Open(t, weensydb.Config{Weensy: []string{addr}, Dir: t.TempDir(), DrainTimeout: time.Second})
	}
	p, stdout, stderr := testPrompt(addr)
	defer p.session.Close()
	step := func(line, wantOut, wantErr string) {
		t.Helper()
		quiet(p.session)
		p.do(line)
		if stdout.String() != wantOut || !strings.Contains(stderr.String(), wantErr) || (stderr.Len() == 0) != (wantErr == "") {
			t.Errorf("%q: %q and %q, want %q and %q", line, stdout, stderr, wantOut, wantErr)
		}
		stdout.Reset()
		stderr.Reset()
	}
	db := open()
	step("set k v", "STORED #1\n", "")
	step("get k", "v\n", "")
	db.Close()
	db = open()
	step("set k w", "STORED #1\n", "was lost; connecting again")
	db.Close()
	var waiting sync.WaitGroup
	waiting.Go(func() { step("set k x", "STORED #1\n", "was lost; connecting again") })
	time.Sleep(200 * time.Millisecond)
	db = open()
	waiting.Wait()
	db.Close()
	step("get k --timeout 100ms", "", "no server at "+addr)
	db = open()
	step("get k", "", "NOT_FOUND")
	db.Close()
}

// quiet makes it long ago that a server has said something.
func quiet(s *session.Session) {
	for _, c := range s.Clients {
		c.Heard = time.Time{}
	}
}

func TestHistoryFile(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", home)
	t.Setenv("AppData", home)
	for range 2 {
		path, err := historyFile()
		if err != nil || !strings.HasPrefix(path, home) {
			t.Fatalf("%q %v", path, err)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if mode := info.Mode().Perm(); runtime.GOOS != "windows" && mode != 0o600 {
			t.Errorf("%s has mode %v", path, mode)
		}
	}
}

func TestHistoryLimits(t *testing.T) {
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, t.TempDir())
	}
	entry := func(command string) string { return `{"block":"` + command + "\"}\n" }
	old := entry(strings.Repeat("x", 1000))
	for name, c := range map[string]struct {
		before string
		kept   int
	}{
		"small file": {old, 1},
		"large file": {strings.Repeat(old, 2000), maxHistory / len(old)},
		"long line":  {old + entry(strings.Repeat("x", 64<<10)), 1},
	} {
		path, err := historyFile()
		if err == nil {
			err = os.WriteFile(path, []byte(c.before+entry("last")), 0o600)
		}
		if err == nil {
			_, err = historyFile()
		}
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := os.ReadFile(path); string(got) != strings.Repeat(old, c.kept)+entry("last") {
			t.Errorf("%s: %d bytes are left, want %d entries", name, len(got), c.kept+1)
		}
	}
}

// TestPromptTransaction types one at the prompt.
func TestPromptTransaction(t *testing.T) {
	weensy, _ := clitest.Open(t)
	p, stdout, stderr := testPrompt(weensy)
	defer p.session.Close()
	for _, c := range []struct{ line, stdout, stderr string }{
		{"commit", "", "no transaction"},
		{"begin", "OK\n", ""},
		{"set a 1", "QUEUED\n", ""},
		{"get a", "QUEUED\n", ""},
		{"begin", "", "not allowed"},
		{"commit", "", "ABORTED 3"},
		{"begin", "OK\n", ""},
		{"set a 1", "QUEUED\n", ""},
		{"get a", "QUEUED\n", ""},
		{"commit", "STORED #1\n1\nCOMMITTED #1\n", ""},
		{"begin", "OK\n", ""},
		{"delete a", "QUEUED\n", ""},
		{"abort", "OK\n", ""},
		{"get a", "1\n", ""},
	} {
		stdout.Reset()
		stderr.Reset()
		p.do(c.line)
		if stdout.String() != c.stdout || !strings.Contains(stderr.String(), c.stderr) || c.stderr == "" && stderr.Len() > 0 {
			t.Errorf("%s: %q, %q", c.line, stdout.String(), stderr.String())
		}
	}
	p.do("begin")
	for _, c := range p.session.Clients {
		c.Close()
	}
	quiet(p.session)
	stderr.Reset()
	if p.do("set a 2"); !strings.Contains(stderr.String(), "and the transaction with it") {
		t.Errorf("after the connection was lost: %q", stderr.String())
	}
	stdout.Reset()
	p.do("set a 3") // belongs to the lost transaction too
	p.do("commit")
	if p.do("get a"); stdout.String() != "1\n" || strings.Count(stderr.String(), "and the transaction with it") != 3 {
		t.Errorf("the rest of a lost transaction: %q, %q", stdout.String(), stderr.String())
	}
}

func TestScriptLosesLargeTransaction(t *testing.T) {
	weensy, _ := clitest.Open(t)
	p, _, stderr := testPrompt(weensy)
	defer p.session.Close()
	p.do("begin")
	for range 10 {
		p.do("set a " + strings.Repeat("v", 300))
	}
	for _, c := range p.session.Clients {
		c.Close()
	}
	quiet(p.session)
	p.do("set a 2")
	p.do("set a 3")
	if got := stderr.String(); strings.Count(got, "--request-timeout") != 1 || strings.Contains(got, "type 'abort'") {
		t.Errorf("want the cause once, and no advice to type: %q", got)
	}
}
