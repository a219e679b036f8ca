package main

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb"
)

// needShell skips where there is none, and lets the commands that a test runs find the
// program as $weensydb.
func needShell(t *testing.T) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("this test needs a POSIX shell, which Windows has not")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("weensydb", self)
	t.Setenv(asProgram, "yes")
}

// steps are command lines, cut at blanks but for the last word, a script for a shell.
type childStep struct {
	args, script string
	code         int
	stdout       string // a pattern for the whole
	stderr       string // a part of it
}

func play(t *testing.T, steps []childStep) {
	t.Helper()
	for _, step := range steps {
		args := strings.Fields(step.args)
		if step.script != "" {
			args = append(args, "--", "sh", "-c", step.script)
		}
		o := invoke(t, "", args...)
		if o.code != step.code || !regexp.MustCompile("^"+step.stdout+"$").MatchString(o.stdout) || !strings.Contains(o.stderr, step.stderr) {
			t.Errorf("%s %s: %+v, want %+v", step.args, step.script, o, step)
		}
	}
}

func TestLock(t *testing.T) {
	needShell(t)
	weensy, memcache := open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	play(t, []childStep{
		{args: "lock a", script: `echo $WEENSYDB_FENCE`, stdout: `\d+\n`},
		{args: "lock a --wait 1us", script: "true"},
		{args: "lock a", script: `exit 7`, code: 7},
		{args: "lock a", script: `kill -9 $$`, code: 137, stderr: "killed"},
		{args: "lock a b --ttl 1h", script: `$weensydb locks`, stdout: `a (\d+) (1h0m0s|59m.*) 0\nb \d+ .* 0\n`},
		{args: "locks"}, // all were given back
		{args: "lock a", script: `$weensydb lock a --wait 0 -- echo never`, code: 1, stderr: "weensydb: lock a: somebody else has it"},
		{args: "lock a", script: `$weensydb lock a --wait 10ms -- echo never`, code: 1, stderr: "somebody else has it, after 10ms"},
		{args: "lock a", script: `printf 'fence a\nset k 1\n' | $weensydb txn`, stdout: `FENCED\nSTORED\nCOMMITTED #\d+\n`},
		{args: "lock a", script: `printf 'fence a 1\nset k 2\n' | $weensydb txn`, code: 1, stderr: "ABORTED 1 STALE"},
		{args: "get k", stdout: "1"},
		{args: "lock a", script: `printf 'fence a\n' | env -u WEENSYDB_FENCE $weensydb txn`, code: 2, stderr: "<FENCE>"},
		{args: "lock a", script: `WEENSYDB_FENCE='${x}' $weensydb get k`, stdout: "1"},
		{args: "lock a", code: 2, stderr: "weensydb lock a -- COMMAND"},
		{args: "lock a --ttl 0s", script: "true", code: 2, stderr: "--ttl 0s"},
		{args: "lock a -- /no/such/program", code: 2, stderr: "/no/such/program"},
		{args: "lock a --server " + weensy, script: "true", code: 2, stderr: "memcache listener"},
	})
}

func TestMailbox(t *testing.T) {
	needShell(t)
	_, memcache := open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	play(t, []childStep{
		{args: "recv box --wait 0", code: 1, stderr: "EMPTY"},
		{args: "send box one", stdout: `SENT #\d+\n`},
		{args: "take box --lease 10ms", script: "cat; sleep 1000; true", stdout: "(one)?", code: 1, stderr: "longer than the lease"},
		{args: "take box", script: "cat", stdout: "one"},
		{args: "send box two", stdout: `SENT #\d+\n`},
		{args: "recv box", stdout: "two"},
		{args: "take box --wait 10ms", script: "cat", code: 1, stderr: "take box: the mailbox is empty, after 10ms"},
		{args: "take box --wait 0", script: "cat", code: 1, stderr: "empty"},
		{args: "take box --lease 0s", script: "cat", code: 2, stderr: "--lease 0s"},
		{args: "send box three", stdout: `SENT #\d+\n`},
		{args: "take box --lease 1h", script: "exit 3", code: 3},
		{args: "recv box --wait 0", code: 1, stderr: "EMPTY"}, // it comes back when the lease is over
	})
}

func TestTakeWithHangingWorker(t *testing.T) {
	needShell(t)
	_, memcache := open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	hang := childStep{args: "take box --lease 50ms", script: "sleep 1000 & wait", code: 1, stderr: "longer than the lease"}
	// A lock that outlasts the lease shows that the server has expired the lease too.
	expire := func() {
		talk(t, connect(t, memcache), "lock timer 60\r\n", "LOCKED")
		play(t, []childStep{{args: "lock timer", script: "true"}})
	}
	invoke(t, "", "send", "box", "hangs")
	invoke(t, "", "send", "box", "next")
	for range 3 {
		play(t, []childStep{hang})
		expire()
	}
	play(t, []childStep{
		{args: "take box --wait 0", script: "cat", stdout: "next"},
		{args: "take box --wait 0", script: "cat", stdout: "hangs"},
	})
}

func TestElect(t *testing.T) {
	needShell(t)
	addr, dir, seen := "unix:"+filepath.Join(shortDir(t), "s"), t.TempDir(), filepath.Join(t.TempDir(), "seen")
	t.Setenv("WEENSYDB_SERVER", addr)
	serve := func() *weensydb.DB {
		db, err := weensydb.Open(weensydb.Config{Memcache: []string{addr}, Dir: dir})
		if err != nil {
			t.Fatal(err)
		}
		return db
	}
	db := serve()
	// The first time it runs, the server goes away, and all that the shell has started with it.
	script := fmt.Sprintf(`if [ -e %[1]s ]; then echo again; exit 4; fi; echo once; touch %[1]s; sleep 1000; echo never`, seen)
	done := make(chan outcome)
	go func() {
		done <- invoke(t, "", "elect", "boss", "--ttl", "2s", "--value", "me", "--", "sh", "-c", script)
	}()
	await(t, func() bool { _, err := os.Stat(seen); return err == nil })
	db.Close()
	time.Sleep(2 * time.Second) // the lease expires
	db = serve()
	defer db.Close()
	if o := <-done; o.code != 4 || o.stdout != "once\nagain\n" || !strings.Contains(o.stderr, "the lock is lost") {
		t.Errorf("%+v", o)
	}
	if o := invoke(t, "", "get", "boss"); o.stdout != "me" {
		t.Errorf("%+v", o)
	}
}

// await waits until done holds.
func await(t *testing.T, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("it does not happen")
		}
	}
}

// terminated runs the program with a shell that gets a SIGTERM once it is ready, and then
// says bye and exits with that code.
func terminated(t *testing.T, code int, args ...string) {
	t.Helper()
	script := fmt.Sprintf(`trap 'echo bye; exit %d' TERM; echo ready; while :; do sleep 0.01; done`, code)
	program := exec.Command(os.Getenv("weensydb"), append(args, "--", "sh", "-c", script)...)
	program.Env = append(os.Environ(), "WEENSYDB_TIMEOUT=30s")
	stdout, err := program.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	program.Stderr = &stderr
	if err := program.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(stdout)
	lines.Scan()
	program.Process.Signal(syscall.SIGTERM)
	lines.Scan()
	if program.Wait(); lines.Text() != "bye" || program.ProcessState.ExitCode() != code {
		t.Errorf("%q, exit code %d, %s", lines.Text(), program.ProcessState.ExitCode(), &stderr)
	}
}

// TestSignals: a signal reaches the command. When that has ended, the lock is given back,
// and a message is gone if it was worked on with success.
func TestSignals(t *testing.T) {
	needShell(t)
	_, memcache := open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	terminated(t, 9, "lock", "a", "--ttl", "1h")
	if o := invoke(t, "", "locks"); o.stdout != "" {
		t.Errorf("still locked: %s", o.stdout)
	}
	invoke(t, "", "send", "box", "hello")
	terminated(t, 0, "take", "box", "--lease", "1h")
}
