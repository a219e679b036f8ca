package memcached

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/base/textio"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

const sampleConfig = `# it's a comment
-d
-h
logfile /var/log/memcached.log

  -m 128	# another
-p 1 -u "cache user"
-l 127.0.0.1
-P /run/a\#b'#$'
`

func TestConfigFile(t *testing.T) {
	for name, encode := range clitest.Encodings {
		s, _ := configure("-p 2 --config " + clitest.InputFile(t, encode(sampleConfig)) + " -l ::1")
		got := fmt.Sprintln(s.daemon, s.print == nil, s.logFile, s.itemMemory>>20, s.port, s.user, s.listen, s.pidFile, s.mistakes)
		if want := "false true /var/log/memcached.log 128 2 cache user [127.0.0.1:-1 [::1]:-1] /run/a#b#$ []\n"; got != want {
			t.Errorf("%s: got %swant %s", name, got, want)
		}
	}
}

func TestConfigMistakes(t *testing.T) {
	s := parse(nil)
	s.applyConfig("f", "-m\n64\n-u 'a\n-p $PORT\n--config f\n\n-o bogus\nlogfile\n")
	want := []string{"f:1: -m: missing value", "f:2: 64: expected a flag", "f:3: unterminated", "f:4: variables", "f:5: --config f: not allowed", "f:7: -o bogus: unknown", "f:8: logfile: expected"}
	if !slices.EqualFunc(s.mistakes, want, func(err error, prefix string) bool { return strings.HasPrefix(err.Error(), prefix) }) {
		t.Errorf("got %q", s.mistakes)
	}
}

// FuzzConfig checks that accepted settings are within their limits, that messages are safe to
// print, and that quoting the words of a line gives the same words.
func FuzzConfig(f *testing.F) {
	f.Add(sampleConfig)
	f.Add("-vvMm64 --list=[::1]:1,a -I 10m -a 660\n-Z -o ssl_verify_mode=2,modern -- x \"a\\\"\x1b\"")
	f.Fuzz(func(t *testing.T, text string) {
		s := parse(nil)
		s.applyConfig("f", text)
		for _, message := range append(s.notices, fmt.Sprint(s.mistakes)) {
			if textio.Line(message) != message {
				t.Errorf("unsafe message %q", message)
			}
		}
		c := s.config
		c.Cache, c.Durability = true, ""
		c.Memory, c.MemoryForItems = s.itemMemory, true
		if err := c.Validate(); err != nil || s.daemon {
			t.Errorf("daemon %v, %v", s.daemon, err)
		}
		words, _ := splitWords(text)
		var quoted strings.Builder
		for _, word := range words {
			quoted.WriteString("'" + strings.ReplaceAll(word, "'", `'\''`) + "' ")
		}
		if again, err := splitWords(quoted.String()); err != nil || !slices.Equal(again, words) {
			t.Errorf("%q became %q, %v", words, again, err)
		}
	})
}

func TestPIDFile(t *testing.T) {
	dir := t.TempDir()
	name, link := filepath.Join(dir, "pid"), filepath.Join(dir, "link")
	if err := os.WriteFile(name, []byte("1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if writePIDFile(dir) == nil {
		t.Error("a directory was accepted")
	}
	t.Run("link", func(t *testing.T) {
		testutil.Symlink(t, name, link)
		if writePIDFile(link) == nil {
			t.Error("a link was accepted")
		}
	})
	removePIDFile(name)
	if text, _ := os.ReadFile(name); string(text) != "1\n" {
		t.Errorf("the file of another process now holds %q", text)
	}
	if err := writePIDFile(name); err != nil {
		t.Fatal(err)
	}
	removePIDFile(name)
	if left, _ := filepath.Glob(name + "*"); left != nil {
		t.Errorf("%q are left", left)
	}
}
