package cli

import (
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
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
		{"a refused line before an invalid one", weensy, "set stock 9\n\ndelete --prefix s\nsat", 1, "", "nothing was changed: line 3: "},
		{"too many requests", weensy, "set stock 9\n" + strings.Repeat("get a b c d e f g h\n", 200), 1, "", "nothing was changed: line 129: "},
		{"nothing was done there, either", memcache, "get stock", 0, "7\nCOMMITTED #", ""},
		{"the line after a get of several keys", weensy, "get a b c\nadd stock 1", 1, "", "ABORTED 4 NOT_STORED (line 2: add stock 1)"},
		{"CR after a get", weensy, "get stock\rget stock", 0, "7\n7\nCOMMITTED #", ""},
		{"nothing at all", weensy, "", 0, "COMMITTED #", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := clitest.Invoke(t, c.script, "txn", "--server", c.server)
			if o.Code != c.code || !strings.HasPrefix(o.Stdout, c.stdout) || !strings.Contains(o.Stderr, c.stderr) {
				t.Errorf("%+v", o)
			}
			if c.stdout == "" && o.Stdout != "" || c.stderr == "" && o.Stderr != "" {
				t.Errorf("it also says %q, %q", o.Stdout, o.Stderr)
			}
		})
	}
	t.Run("a file", func(t *testing.T) {
		file := clitest.InputFile(t, "get stock")
		if o := clitest.Invoke(t, "", "txn", file, "--server", weensy); o.Code != 0 || !strings.HasPrefix(o.Stdout, "7\nCOMMITTED") {
			t.Errorf("%+v", o)
		}
		says(t, exit.CodeUsage, "", "txn", file+"x", "--server", weensy)
	})
}

func TestTxnOutlastsRequestTimeout(t *testing.T) {
	testutil.SoakOnly(t)
	config := clitest.Small("")
	config.Cache = true // the command would repeat its transaction for a durable server
	config.RequestTimeout = 20 * time.Millisecond
	db, err := weensydb.Open(config)
	check(t, err)
	defer db.Close()
	script := strings.Repeat("set key "+strings.Repeat("v", 20)+"\n", 20_000)
	o := clitest.Invoke(t, script, "txn", "--server", db.MemcacheAddr())
	if o.Code != exit.CodeUnreachable || !strings.Contains(o.Stderr, "--request-timeout") || strings.Contains(o.Stderr, "type ") {
		t.Errorf("exit code %d: %s", o.Code, o.Stderr)
	}
}
