package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

func TestLock(t *testing.T) {
	clitest.NeedShell(t)
	weensy, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	clitest.Play(t, []clitest.ChildStep{
		{Args: "lock a", Script: `echo $WEENSYDB_FENCE`, Stdout: `\d+\n`},
		{Args: "lock a --wait 1us", Script: "true"},
		{Args: "lock a", Script: `exit 7`, Code: 7},
		{Args: "lock a", Script: `kill -9 $$`, Code: 137, Stderr: "killed"},
		{Args: "lock a b --ttl 1h", Script: `$weensydb locks`, Stdout: `a (\d+) (1h0m0s|59m.*) 0\nb \d+ .* 0\n`},
		{Args: "locks"}, // all were given back
		{Args: "lock a", Script: `$weensydb lock a --wait 0 -- echo never`, Code: 1, Stderr: "weensydb: lock a: the lock is held or has waiters"},
		{Args: "lock a", Script: `$weensydb lock a --wait 10ms -- echo never`, Code: 1, Stderr: "the lock is held or has waiters, after 10ms"},
		{Args: "lock a", Script: `printf 'fence a\nset k 1\n' | $weensydb txn`, Stdout: `FENCED\nSTORED\nCOMMITTED #\d+\n`},
		{Args: "lock a", Script: `printf 'fence a 1\nset k 2\n' | $weensydb txn`, Code: 1, Stderr: "ABORTED 1 STALE"},
		{Args: "get k", Stdout: "1"},
		{Args: "lock a", Script: `printf 'fence a\n' | env -u WEENSYDB_FENCE $weensydb txn`, Code: 2, Stderr: "<FENCE>"},
		{Args: "lock a", Script: `WEENSYDB_FENCE='${x}' $weensydb get k`, Stdout: "1"},
		{Args: "lock a", Code: 2, Stderr: "weensydb lock a -- COMMAND"},
		{Args: "lock a --ttl 0s", Script: "true", Code: 2, Stderr: "--ttl 0s"},
		{Args: "lock a -- /no/such/program", Code: 2, Stderr: "/no/such/program"},
		{Args: "lock a --server " + weensy, Script: "echo held", Stdout: "held\n"},
	})
}

func TestLockForCron(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	t.Chdir(t.TempDir())
	// The first machine's job has exited when the second one starts. A signal ends the holding time.
	const twoMachines = `
		$weensydb lock job --skip-if-held --min-hold 1h -- sh -c 'echo first; echo $$ >pid' &
		until [ -s pid ] && ! kill -0 $(cat pid) 2>/dev/null; do sleep 0.01; done
		$weensydb lock job --skip-if-held -- echo second || echo failed
		$weensydb lock job --skip-if-held --wait 100ms -- echo third || echo failed
		kill $!; wait`
	clitest.Play(t, []clitest.ChildStep{
		{Args: "lock test", Script: twoMachines, Stdout: "first\n"},
		{Args: "lock job --skip-if-held --min-hold 10ms", Script: "exit 7", Code: 7},
		{Args: "locks"},
		{Args: "lock job --min-hold=-1s", Script: "true", Code: 2, Stderr: "must not be negative"},
		{Args: "lock job --skip-if-held --server " + testutil.ReserveAddr(t), Script: "true", Code: 3, Stderr: "weensydb: "},
	})
}

func TestMailbox(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	clitest.Play(t, []clitest.ChildStep{
		{Args: "recv box --wait 0", Code: 1, Stderr: "EMPTY"},
		{Args: "send box one", Stdout: `SENT #\d+\n`},
		{Args: "take box --lease 10ms", Script: "cat; sleep 1000; true", Stdout: "(one)?", Code: 1, Stderr: "longer than the lease"},
		{Args: "take box", Script: "cat", Stdout: "one"},
		{Args: "send box two", Stdout: `SENT #\d+\n`},
		{Args: "recv box", Stdout: "two"},
		{Args: "take box --wait 10ms", Script: "cat", Code: 1, Stderr: "take box: the mailbox is empty, after 10ms"},
		{Args: "take box --wait 0", Script: "cat", Code: 1, Stderr: "empty"},
		{Args: "take box --lease 0s", Script: "cat", Code: 2, Stderr: "--lease 0s"},
		{Args: "send box three", Stdout: `SENT #\d+\n`},
		{Args: "take box --lease 1h", Script: "exit 3", Code: 3},
		{Args: "recv box --wait 0", Code: 1, Stderr: "EMPTY"}, // it comes back when the lease is over
	})
}

func TestTakeWithHangingWorker(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	hang := clitest.ChildStep{Args: "take box --lease 50ms", Script: "sleep 1000 & wait", Code: 1, Stderr: "longer than the lease"}
	// A lock that outlasts the lease shows that the server has expired the lease too.
	expire := func() {
		testutil.Talk(t, testutil.Dial(t, memcache), "lock timer 60\r\n", "LOCKED")
		clitest.Play(t, []clitest.ChildStep{{Args: "lock timer", Script: "true"}})
	}
	clitest.Invoke(t, "", "send", "box", "hangs")
	clitest.Invoke(t, "", "send", "box", "next")
	for range 3 {
		clitest.Play(t, []clitest.ChildStep{hang})
		expire()
	}
	clitest.Play(t, []clitest.ChildStep{
		{Args: "take box --wait 0", Script: "cat", Stdout: "next"},
		{Args: "take box --wait 0", Script: "cat", Stdout: "hangs"},
	})
}

func TestElect(t *testing.T) {
	testutil.SoakOnly(t)
	clitest.NeedShell(t)
	addr, dir, seen := "unix:"+filepath.Join(testutil.SocketDir(t), "s"), t.TempDir(), filepath.Join(t.TempDir(), "seen")
	t.Setenv("WEENSYDB_SERVER", addr)
	config := weensydb.Config{Memcache: []string{addr}, Dir: dir}
	db := dbtest.Open(t, config)
	// The first time it runs, the server goes away, and all that the shell has started with it.
	script := fmt.Sprintf(`if [ -e %[1]s ]; then echo again; exit 4; fi; echo once; touch %[1]s; sleep 1000; echo never`, seen)
	done := make(chan clitest.Outcome)
	go func() {
		done <- clitest.Invoke(t, "", "elect", "boss", "--ttl", "2s", "--value", "me", "--", "sh", "-c", script)
	}()
	testutil.Eventually(t, "the command has started", func() bool { _, err := os.Stat(seen); return err == nil })
	db.Close()
	time.Sleep(2 * time.Second) // the lease expires
	dbtest.Open(t, config)
	if o := <-done; o.Code != 4 || o.Stdout != "once\nagain\n" || !strings.Contains(o.Stderr, "the lock is lost") {
		t.Errorf("%+v", o)
	}
	if o := clitest.Invoke(t, "", "get", "boss"); o.Stdout != "me" {
		t.Errorf("%+v", o)
	}
}

// terminated runs the program with a shell that gets a SIGTERM once it is ready, and then
// says bye and exits with that code.
func terminated(t *testing.T, code int, args ...string) {
	t.Helper()
	script := fmt.Sprintf(`trap 'echo bye; exit %d' TERM; echo ready; while :; do sleep 0.01; done`, code)
	// The shell's standard output must arrive while it runs. Expect reads only standard error.
	redirected := append([]string{"-c", `exec "$weensydb" "$@" >&2`, "sh"}, args...)
	program := clitest.StartAs(t, exec.Command("sh", append(redirected, "--", "sh", "-c", script)...))
	program.Expect("^ready$")
	program.Signal(syscall.SIGTERM)
	program.Expect("^bye$")
	if got, stderr := program.Exit(); got != code {
		t.Errorf("exit code %d, %s", got, stderr)
	}
}

// TestSignals: a signal reaches the command. When that has ended, the lock is given back,
// and a message is gone if it was worked on with success.
func TestSignals(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	terminated(t, 9, "lock", "a", "--ttl", "1h")
	if o := clitest.Invoke(t, "", "locks"); o.Stdout != "" {
		t.Errorf("still locked: %s", o.Stdout)
	}
	clitest.Invoke(t, "", "send", "box", "hello")
	terminated(t, 0, "take", "box", "--lease", "1h")
}

// TestFailover loses the leader at each request of the commands that run a child.
func TestFailover(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	cluster := testutil.NewFakeCluster(t, memcache)
	t.Setenv("WEENSYDB_SERVER", cluster.List())
	for _, c := range []struct {
		at    string
		fault testutil.Fault
		step  clitest.ChildStep
	}{
		{"lock a", testutil.Crash, clitest.ChildStep{Args: "lock a --wait 0", Script: "true"}},
		{"unlock a", testutil.Depose, clitest.ChildStep{Args: "lock a --wait 0", Script: "true"}},
		{"commit", testutil.Resign, clitest.ChildStep{Args: "elect a", Script: "echo once", Stdout: "once\n"}},
		{"commit", testutil.Resign, clitest.ChildStep{Args: "lock a", Script: `echo fence a | $weensydb txn`, Stdout: `FENCED\nCOMMITTED #\d+\n`}},
		{"send", testutil.Resign, clitest.ChildStep{Args: "send box one", Stdout: `SENT #\d+\n`}},
		{"ack", testutil.Crash, clitest.ChildStep{Args: "take box", Script: "cat", Stdout: "one"}},
		{"reserve", testutil.Resign, clitest.ChildStep{Args: "recv box --wait 0", Code: 1, Stderr: "EMPTY"}},
		{"delete", testutil.Crash, clitest.ChildStep{Args: "delete missing", Code: 1, Stderr: "NOT_FOUND"}},
		{"send", testutil.Resign, clitest.ChildStep{Args: "send box two", Stdout: `SENT #\d+\n`}},
		{"reserve", testutil.Crash, clitest.ChildStep{Args: "recv box", Stdout: "two"}},
		{"locks", testutil.Crash, clitest.ChildStep{Args: "locks"}},
	} {
		cluster.FailAt(c.at, c.fault)
		if clitest.Play(t, []clitest.ChildStep{c.step}); !cluster.Failed() {
			t.Errorf("%s: no request began with %q", c.step.Args, c.at)
		}
	}
}
