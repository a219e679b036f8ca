package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/clitest"
)

// TestTxn runs scripts, one after the other, on both listeners.
func TestTxn(t *testing.T) {
	weensy, memcache := clitest.Open(t)
	for _, c := range []struct {
		name, server, script string
		code                 int
		stdout, stderr       string
	}{
		{"writes and reads", weensy, "# the stock\nset stock 5\n\n  set \"a name\" x\n", 2, "", `nothing was changed: line 4: key "a name"`},
		{"nothing was done", weensy, "get stock", 0, "NOT_FOUND\nCOMMITTED #", ""},
		{"all", weensy, "set stock 5\nget stock\ncas stock 5 4\nget stock\n", 0, "STORED #1\n5\nSTORED #1\n4\nCOMMITTED #", ""},
		{"none", weensy, "set stock 9\ncas stock 5 4\nset other 1", 1, "", "ABORTED 2 EXISTS (line 2: cas stock 5 4)"},
		{"what is no command", weensy, "set stock 9\nsat stock 8", 2, "", "nothing was changed: line 2: "},
		{"what is not for items", weensy, "set stock 9\nkeys", 2, "", "nothing was changed: line 2: unexpected argument keys"},
		{"a number, on weensy", weensy, "incr stock 0", 0, "4\nCOMMITTED #", ""},
		{"a number", memcache, "incr stock 3\nexch stock stock", 0, "7\nEXCHANGED\nCOMMITTED #", ""},
		{"a value, on memcache", memcache, "cas stock 7 7", 0, "STORED\nCOMMITTED #", ""},
		{"another server", weensy, "set stock 9 --server " + memcache, 2, "", "nothing was changed: line 1: --server"},
		{"nothing was done there, either", memcache, "get stock", 0, "7\nCOMMITTED #", ""},
		{"the line after a get of several keys", weensy, "get a b c\nadd stock 1", 1, "", "ABORTED 4 NOT_STORED (line 2: add stock 1)"},
		{"CR after a get", weensy, "get stock\rget stock", 0, "7\n7\nCOMMITTED #", ""},
		{"nothing at all", weensy, "", 0, "COMMITTED #", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			code := clitest.Run([]string{"txn", "--server", c.server}, strings.NewReader(c.script), &stdout, &stderr)
			if code != c.code || !strings.HasPrefix(stdout.String(), c.stdout) || !strings.Contains(stderr.String(), c.stderr) {
				t.Errorf("exit code %d, %q, %q", code, stdout.String(), stderr.String())
			}
			if c.stdout == "" && stdout.Len() > 0 || c.stderr == "" && stderr.Len() > 0 {
				t.Errorf("it also says %q, %q", stdout.String(), stderr.String())
			}
		})
	}
	t.Run("a file", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "script")
		if err := os.WriteFile(file, []byte("get stock"), 0o600); err != nil {
			t.Fatal(err)
		}
		var stdout, stderr bytes.Buffer
		if code := clitest.Run([]string{"txn", file, "--server", weensy}, nil, &stdout, &stderr); code != 0 || !strings.HasPrefix(stdout.String(), "7\nCOMMITTED") {
			t.Errorf("exit code %d, %q, %q", code, stdout.String(), stderr.String())
		}
		if code := clitest.Run([]string{"txn", file + "x", "--server", weensy}, nil, &stdout, &stderr); code != exit.CodeUsage {
			t.Errorf("a missing file: exit code %d, %q", code, stderr.String())
		}
	})
}

// TestUncommitted: a script that ends within a transaction is told that nothing came of it.
func TestUncommitted(t *testing.T) {
	weensy, _ := clitest.Open(t)
	if o := clitest.Invoke(t, "begin\nset a 1\n", "cli", "--server", weensy); o.Code != exit.CodeRefused || !strings.Contains(o.Stderr, "was not committed") {
		t.Errorf("%+v", o)
	}
}
