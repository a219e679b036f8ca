package cli

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestPreparedCommands prepares on one listener what is ended on the other.
func TestPreparedCommands(t *testing.T) {
	t.Parallel() // three steps wait for a timeout
	weensy, memcache := clitest.Open(t)
	for _, c := range []struct {
		args, stdin    string
		code           int
		stdout, stderr string // "" is nothing; otherwise what it contains
	}{
		{"txn --prepare t1 --server " + weensy, "set a 1\nset b 2\nget c", 0, "STORED #1\nSTORED #2\nNOT_FOUND\nPREPARED #", ""},
		{"txn --prepare t1 --server " + weensy, "set a 1\nset b 2\nget c", 0, "PREPARED #", ""},
		{"txn --prepare t1 --server " + weensy, "set a 9", 1, "", "another transaction has this name"},
		{"txn --prepare two\twords --server " + weensy, "set a 9", 2, "", "white space"},
		{"txn --prepare  --server " + weensy, "set z 9", 2, "", "--prepare"}, // a script's variable is empty
		{"prepared --server " + weensy, "", 0, "s b\nt1 ", ""},
		{"prepared --server " + memcache, "", 0, "s c\n", ""},
		{"get a --timeout 1s --server " + weensy, "", 1, "", "key held by a prepared transaction"},
		{"set a 9 --timeout 1s --server " + memcache, "", 1, "", "key held by a prepared transaction"},
		{"txn --timeout 1s --server " + weensy, "get z\nset a 9", 1, "", "ABORTED 2 SERVER_ERROR key held by a prepared transaction (line 2: set a 9)"},
		{"commit --server " + weensy, "", 2, "", "commit needs the name"},
		{"abort --server " + weensy, "", 2, "", "abort needs the name"},
		{"commit t1 --server " + memcache, "", 0, "COMMITTED #", ""},
		{"commit t1 --server " + weensy, "", 0, "COMMITTED #", ""},
		{"abort t1 --server " + weensy, "", 1, "", "COMMITTED #"},
		{"get b --server " + weensy, "", 0, "2", ""},
		{"abort t2 --server " + weensy, "", 0, "OK", ""},
		{"commit t2 --server " + weensy, "", 1, "", "the transaction was aborted"},
		{"commit t3 --server " + weensy, "", 1, "", "no prepared transaction of this name"},
		{"prepared --server " + weensy, "", 0, "", ""},
	} {
		if !testutil.Full() && strings.Contains(c.args, "--timeout") && !strings.HasPrefix(c.args, "get") {
			continue
		}
		o := clitest.Invoke(t, c.stdin, strings.Split(c.args, " ")...)
		if o.Code != c.code || !strings.Contains(o.Stdout, c.stdout) || !strings.Contains(o.Stderr, c.stderr) ||
			c.stdout == "" && o.Stdout != "" || c.stderr == "" && o.Stderr != "" {
			t.Errorf("%s: %+v, want %+v", c.args, o, c)
		}
	}
}

// TestHeldCommands: what is held for a moment is worth waiting for.
func TestHeldCommands(t *testing.T) {
	weensy, _ := clitest.Open(t)
	if o := clitest.Invoke(t, "set a 1\nset b 1", "txn", "--prepare", "t1", "--server", weensy); o.Code != 0 {
		t.Fatal(o)
	}
	outcomes := make(chan clitest.Outcome)
	go func() { outcomes <- clitest.Invoke(t, "", "get", "a", "--server", weensy) }()
	go func() { outcomes <- clitest.Invoke(t, "get b\nset b 2", "txn", "--server", weensy) }()
	time.Sleep(60 * time.Millisecond) // so that they have most likely asked; it does not matter if not
	if o := clitest.Invoke(t, "", "commit", "t1", "--server", weensy); o.Code != 0 {
		t.Fatal(o)
	}
	for range 2 {
		if o := <-outcomes; o.Code != 0 || o.Stdout[0] != '1' {
			t.Errorf("%+v", o)
		}
	}
}

// TestPromptPrepared types a prepared transaction at the prompt.
func TestPromptPrepared(t *testing.T) {
	weensy, _ := clitest.Open(t)
	o := clitest.Invoke(t, "begin\nset a 1\nprepare t1\ncommit t1\nget a\nbegin\nset a 2\nprepare t2\nabort t2\nget a\n", "cli", "--server", weensy)
	if want := "OK\nQUEUED\nSTORED #1\nPREPARED #1\nCOMMITTED #2\n1\nOK\nQUEUED\nSTORED #1\nPREPARED #3\nOK\n1\n"; o.Code != 0 || o.Stdout != want {
		t.Errorf("%+v, want %q", o, want)
	}
}

// TestPreparedBackup: a backup has the transactions that were prepared, and who restores it can
// still end them. inspect shows them, and an export leaves them out.
func TestPreparedBackup(t *testing.T) {
	weensy, _ := clitest.Open(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "backup")
	for _, c := range []struct{ args, stdin, stdout string }{
		{"set a old --server " + weensy, "", "STORED"},
		{"txn --prepare t1 --server " + weensy, "set a new\nget b", "PREPARED"},
		{"abort t2 --server " + weensy, "", "OK"},
		{"backup " + file + " --server " + weensy, "", "verified"},
		{"commit t1 --server " + weensy, "", "COMMITTED"},
		{"export --server " + weensy, "", `"value":"new"`},
		{"verify " + file, "", "whole"},
		{"inspect --records " + file, "", `"kind":"prepared","key":"t1"`},
		{"inspect --records " + file, "", `"kind":"held","key":"b"`},
		{"inspect --records " + file, "", `"kind":"aborted","key":"t2"`},
		{"restore " + file + " " + filepath.Join(dir, "restored"), "", "start it"},
	} {
		if o := clitest.Invoke(t, c.stdin, testutil.Arguments(c.args)...); o.Code != 0 || !strings.Contains(o.Stdout, c.stdout) {
			t.Fatalf("%s: %+v, want %q", c.args, o, c.stdout)
		}
	}
	restored, memcache := clitest.OpenIn(t, filepath.Join(dir, "restored"))
	if lines := clitest.Exported(t, memcache); len(lines) != 1 || !strings.Contains(lines[0], `"value":"old"`) {
		t.Errorf("before the commit: %q", lines)
	}
	if err := restored.CommitPrepared(t.Context(), "t1"); err != nil {
		t.Error(err)
	}
	if lines := clitest.Exported(t, memcache); len(lines) != 1 || !strings.Contains(lines[0], `"value":"new"`) {
		t.Errorf("after it: %q", lines)
	}
}
