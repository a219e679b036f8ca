package cli

import (
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/clitest"
)

// TestCliLines: the prompt as a script uses it.
func TestCliLines(t *testing.T) {
	weensy, memcache := clitest.Open(t)
	for _, c := range []struct {
		lines, stdout, stderr string
		code                  int
	}{
		{"", "", "", exit.CodeOK},
		{"set k \"a b\"\nget k\n\nexch k k\nset k -\nget k", "STORED #1\na b\nEXCHANGED #1 #1\nSTORED #1\n-\n", "", exit.CodeOK},
		{"get missing\nget k\nbogus\n", "-\n", "NOT_FOUND\nunexpected argument bogus (type 'help')\n", exit.CodeRefused},
		{"bogus\nget missing\n", "", "unexpected argument bogus (type 'help')\nNOT_FOUND\n", exit.CodeUsage},
		{"get k\nquit\nget k\n", "-\n", "", exit.CodeOK},
		{"exit\nget k\n", "", "", exit.CodeOK},
		{"set k\n", "", "a value is required; put it in quotes if it contains spaces\n", exit.CodeUsage},
		{"get k\nget\n", "-\n", "expected \"<KEY> ...\" (type 'help')\n", exit.CodeUsage},
		{"set k v\nset k\n", "STORED #1\n", "a value is required; put it in quotes if it contains spaces\n", exit.CodeUsage},
		{"set k -\n", "STORED #1\n", "", exit.CodeOK},
		{"get 'k\n", "", "unterminated quote\n", exit.CodeUsage},
		{"begin\nset a 1\n", "OK\nQUEUED\n", "weensydb: the transaction was not committed: its changes were discarded\n", exit.CodeRefused},
		{"keys --server " + memcache + "\n", "k\n", "", exit.CodeOK},
		{"list k --limit 1 --server " + memcache + "\n", "k\n", "", exit.CodeOK},
	} {
		o := clitest.Invoke(t, c.lines, "cli", "--server", weensy)
		if o != (clitest.Outcome{Code: c.code, Stdout: c.stdout, Stderr: c.stderr}) {
			t.Errorf("%q: %+v, want %+v", c.lines, o, c)
		}
	}
}

// TestCliTimeout: the prompt's is its commands'.
func TestCliTimeout(t *testing.T) {
	t.Parallel()
	o := clitest.Invoke(t, "ping\n", "cli", "--server", clitest.Silent(t), "--timeout", "1s")
	if o.Code != exit.CodeUnreachable || !strings.Contains(o.Stderr, "within 1s") {
		t.Errorf("%+v", o)
	}
}

func TestCliHelp(t *testing.T) {
	for lines, want := range map[string]string{
		"help\n":      "quit",
		"help set\n":  "weensydb> set <KEY>",
		"set --help":  "weensydb> set <KEY>",
		"help help\n": "[<COMMAND>]",
	} {
		o := clitest.Invoke(t, lines, "cli", "--server", "127.0.0.1:1")
		if o.Code != exit.CodeOK || !strings.Contains(o.Stdout, want) {
			t.Errorf("%q: %+v, want %q", lines, o, want)
		}
	}
}
