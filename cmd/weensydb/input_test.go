package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"weensydb/internal/textio"
	"weensydb/load"
)

func inputFile(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// endless repeats a text forever.
type endless string

func (e endless) Read(b []byte) (int, error) {
	return copy(b, strings.Repeat(string(e), max(1, len(b)/len(e)))), nil
}

func TestOversizedInput(t *testing.T) {
	_, memcache := open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	huge, err := os.Create(filepath.Join(t.TempDir(), "sparse"))
	if err != nil || huge.Truncate(maxItemSize+1) != nil {
		t.Fatal("cannot create a sparse file: ", err)
	}
	defer huge.Close()
	long := strings.Repeat("x", 100_000)
	for _, c := range sample([]struct {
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
		{"import", strings.NewReader(strings.Repeat("[", 1000)), "8 levels"},
		{"import", strings.NewReader(`{"` + long + `":1}`), "unknown field"},
		{"import", strings.NewReader(`{"value":"","key":"` + long + `"}`), "250 bytes"},
	}) {
		var out strings.Builder
		s := newSession(c.stdin, &out, &out)
		if code := run(strings.Fields(c.args), s); code == exitOK || out.Len() > 4096 || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: exit code %d, %d bytes, want %q: %.2000s", c.args, code, out.Len(), c.want, &out)
		}
		s.close()
	}
}

func TestConfigLimits(t *testing.T) {
	dotted := strings.Repeat("a.", maxConfigEntries) + "a = 1"
	for text, ok := range map[string]bool{
		dotted: false,
		strings.Repeat(`"a".`, maxConfigEntries) + "a = 1":      false,
		"a = [[[[[[[[[1]]]]]]]]]":                               false,
		`x = {s = """a"""", ` + dotted + "}":                    false,
		`x = {s = '\', t = "\"#", ` + dotted + "}":              false,
		"# '''\n" + dotted:                                      false,
		strings.Repeat("\n", maxConfigSize+1):                   false,
		"# " + dotted:                                           true,
		"s = '''\n" + dotted + "'''":                            true,
		"allow = [" + strings.Repeat(`"10.0.0.1",`, 1000) + "]": true,
	} {
		if _, err := decodeConfig(inputFile(t, text)); ok && err != nil || !ok && !strings.Contains(fmt.Sprint(err), "limit") {
			t.Errorf("%.40q: %v", text, err)
		}
	}
}

func TestFileEncodings(t *testing.T) {
	_, memcache := open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	const value = "é😀\u00a0"
	for name, encode := range map[string]func(string) string{
		"UTF-8": func(s string) string { return textio.BOM + s },
		"UTF-16": func(s string) string {
			b, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(textio.BOM+s)))
			return string(b)
		},
	} {
		script := "# comment\r\nset k " + value + "\r\n"
		for command, text := range map[string]string{"txn": script, "cli": script, "import": `{"key":"k","value":"` + value + "\"}\r\n"} {
			invoke(t, "", "delete", "k")
			o := invoke(t, encode(text)+encode(text), command)
			if got := invoke(t, "", "get", "k").stdout; o.code != exitOK || got != value {
				t.Errorf("%s, %s: stored %q: %+v", name, command, got, o)
			}
		}
		if o := invoke(t, "", "lab", "run", "ricart-agrawala/contention", "--fault=@"+inputFile(t, encode("crash 2 at 1d\r\n"))); o.code != exitOK {
			t.Errorf("%s, lab: %s", name, o.stderr)
		}
		if got, err := decodeConfig(inputFile(t, encode("dir = 'é'\r\n"))); got["dir"] != "é" {
			t.Errorf("%s, config: %v, %v", name, got, err)
		}
		if invoke(t, encode("v"), "set", "k"); invoke(t, "", "get", "k").stdout != encode("v") {
			t.Errorf("%s: a value on standard input was decoded", name)
		}
	}
	if o := invoke(t, "# comment\rset k v\r", "cli"); o.stdout != "STORED\n" {
		t.Errorf("CR line ends: %+v", o)
	}
	if got, err := decodeConfig(inputFile(t, "# it's\rdir = 'd'\r")); got["dir"] != "d" {
		t.Errorf("CR line ends, config: %v, %v", got, err)
	}
	if invoke(t, "set \xe9 caf\xe9", "txn"); invoke(t, "", "get", "\xe9").stdout != "caf\xe9" {
		t.Error("Latin-1 bytes were changed")
	}
}

func TestCarriageReturnWithinCommand(t *testing.T) {
	_, memcache := open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	for _, command := range sample([]string{"txn", "cli"}) {
		for script, want := range map[string]string{"set a#1 \"x\ry\"": "x\ry", "set a#1\r v": "v", "\rset a#1 '#\r'\r": "#\r"} {
			o := invoke(t, script, command)
			if got := invoke(t, "", "get", "a#1").stdout; o.code != exitOK || got != want {
				t.Errorf("%s, %q: stored %q: %+v", command, script, got, o)
			}
		}
	}
}

func TestFlagSpellings(t *testing.T) {
	opts, mistakes := configure(t, strings.Fields("--memory 512Mi --idle-timeout 1d --allow 127.0.0.1 --allow ::1,::ffff:10.0.0.0/104"), nil, "")
	c := opts.config
	if got := fmt.Sprint(c.Memory>>20, c.IdleTimeout, c.Allow, mistakes); got != "512 24h0m0s [127.0.0.1/32 ::1/128 10.0.0.0/8] []" {
		t.Error(got)
	}
	var p program
	if _, _, err := parse(newProgramParser(&p, &session{}), strings.Fields("lock a --ttl 1d --wait 1w")); err != nil || p.Lock.TTL != 24*time.Hour || *p.Lock.Wait != 168*time.Hour {
		t.Errorf("%+v: %v", p.Lock, err)
	}
	bench := load.DefaultConfig()
	if bench.ValueSize = "1Ki-4k"; bench.Validate() != nil {
		t.Error(bench.Validate())
	}
}

func TestOutputEscapesControlCharacters(t *testing.T) {
	_, memcache := open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	const name = "a\x1bb"
	invoke(t, "", "set", name, "v")
	invoke(t, "set x"+name+" v", "txn", "--prepare", name)
	talk(t, connect(t, memcache), "lock "+name+" 600000\r\n", "LOCKED")
	for _, args := range [][]string{{"keys"}, {"locks"}, {"prepared"}, {name}, {"txn", name + "\nforged"}, {"serve", "--memory", name}} {
		o := invoke(t, "", args...)
		if out := o.stdout + o.stderr; strings.Contains(out, "\x1b") || strings.Contains(out, "\nforged") || !strings.Contains(out, `a\x1bb`) {
			t.Errorf("%q: %q", args, out)
		}
	}
}

func TestExportKeepsText(t *testing.T) {
	_, server := openIn(t, t.TempDir())
	invoke(t, "€\u2028\u202e", "set", "k", "--server", server)
	if o := invoke(t, "", "export", "--server", server); !strings.Contains(o.stdout, `"value":"€\u2028\u202e"`) {
		t.Errorf("%+v", o)
	}
	for value, want := range map[string]bool{
		"10\u00a0EUR": true, "山田\u3000太郎": true, "👩\u200d💻": true, "\ufeffa\u00ad\ue000\ufffd\r\n": true,
		"\x1b": false, "\x7f": false, "\u009b": false, "\xff": false,
	} {
		if text, _ := textOrBytes([]byte(value)); (text != nil) != want {
			t.Errorf("%q: exported as text: %v", value, !want)
		}
	}
}
