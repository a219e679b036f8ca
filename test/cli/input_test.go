package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// endless repeats a text forever.
type endless string

func (e endless) Read(b []byte) (int, error) {
	return copy(b, strings.Repeat(string(e), max(1, len(b)/len(e)))), nil
}

func TestOversizedInput(t *testing.T) {
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	huge, err := os.Create(filepath.Join(t.TempDir(), "sparse"))
	if err != nil || huge.Truncate(remote.MaxItemSize+1) != nil {
		t.Fatal("cannot create a sparse file: ", err)
	}
	defer huge.Close()
	long := strings.Repeat("x", 100_000)
	for _, c := range clitest.Sample([]struct {
		args  string
		stdin io.Reader
		want  string
	}{
		{"set k", huge, "512MiB"},
		{"send box", huge, "512MiB"},
		{"txn", huge, "64MiB"},
		{"txn", strings.NewReader(long), "4096 bytes"},
		{"txn", strings.NewReader("set " + long + " v"), "250 bytes"},
		{"txn", strings.NewReader(strings.Repeat("a ", 1000)), "64 words"},
		{"cli", endless("x"), "64MiB"},
		{"cli", endless("y\n"), "20 invalid commands"},
		{"import", endless("\x00"), "8MiB"},
		{"import", endless("y\n"), "first 1000 lines"},
		{"import", strings.NewReader(strings.Repeat("[", 100_000)), "max depth"},
		{"import", strings.NewReader(`{"` + long + `":1}`), "unknown field"},
		{"import", strings.NewReader(`{"value":"","key":"` + long + `"}`), "250 bytes"},
	}) {
		var out strings.Builder
		if code := clitest.Run(strings.Fields(c.args), c.stdin, &out, &out); code == exit.CodeOK || out.Len() > 4096 || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: exit code %d, %d bytes, want %q: %.2000s", c.args, code, out.Len(), c.want, &out)
		}
	}
}

func TestFileEncodings(t *testing.T) {
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	const value = "é😀\u00a0"
	for name, encode := range clitest.Encodings {
		script := "# comment\r\nset k " + value + "\r\n"
		for command, text := range map[string]string{"txn": script, "cli": script, "import": `{"key":"k","value":"` + value + "\"}\r\n"} {
			clitest.Invoke(t, "", "delete", "k")
			o := clitest.Invoke(t, encode(text)+encode(text), command)
			if got := clitest.Invoke(t, "", "get", "k").Stdout; o.Code != exit.CodeOK || got != value {
				t.Errorf("%s, %s: stored %q: %+v", name, command, got, o)
			}
		}
		if o := clitest.Invoke(t, "", "lab", "run", "ricart-agrawala/contention", "--fault=@"+clitest.InputFile(t, encode("crash 2 at 1d\r\n"))); o.Code != exit.CodeOK {
			t.Errorf("%s, lab: %s", name, o.Stderr)
		}
		if clitest.Invoke(t, encode("v"), "set", "k"); clitest.Invoke(t, "", "get", "k").Stdout != encode("v") {
			t.Errorf("%s: a value on standard input was decoded", name)
		}
	}
	if o := clitest.Invoke(t, "# comment\rset k v\r", "cli"); o.Stdout != "STORED\n" {
		t.Errorf("CR line ends: %+v", o)
	}
	if clitest.Invoke(t, "set \xe9 caf\xe9", "txn"); clitest.Invoke(t, "", "get", "\xe9").Stdout != "caf\xe9" {
		t.Error("Latin-1 bytes were changed")
	}
}

func TestCarriageReturnWithinCommand(t *testing.T) {
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	for _, command := range []string{"txn", "cli"} {
		for script, want := range map[string]string{
			"set a#1 \"x\ry\"": "x\ry", "set a#1\r v": "v", "\rset a#1 '#\r'\r": "#\r",
			"set a#1 '#\\'\rset a#1 c": "c", "set a#1 \"\\\"\rd\"": "\"\rd", "# it's\rset a#1 e": "e",
		} {
			o := clitest.Invoke(t, script, command)
			if got := clitest.Invoke(t, "", "get", "a#1").Stdout; o.Code != exit.CodeOK || got != want {
				t.Errorf("%s, %q: stored %q: %+v", command, script, got, o)
			}
		}
	}
}

func TestOutputEscapesControlCharacters(t *testing.T) {
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	const name = "a\x1bb"
	clitest.Invoke(t, "", "set", name, "v")
	clitest.Invoke(t, "set x"+name+" v", "txn", "--prepare", name)
	testutil.Talk(t, testutil.Dial(t, memcache), "lock "+name+" 600000\r\n", "LOCKED")
	for _, args := range [][]string{{"keys"}, {"locks"}, {"prepared"}, {name}, {"txn", name + "\nforged"}, {"serve", "--memory", name}} {
		o := clitest.Invoke(t, "", args...)
		if out := o.Stdout + o.Stderr; strings.Contains(out, "\x1b") || strings.Contains(out, "\nforged") || !strings.Contains(out, `a\x1bb`) {
			t.Errorf("%q: %q", args, out)
		}
	}
}
