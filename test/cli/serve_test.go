package cli

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func needSignals(t *testing.T) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no way to send SIGINT or SIGTERM to a process")
	}
}

// TestServe: the life of a server, from the start to each of the signals that
// stop it.
func TestServe(t *testing.T) {
	t.Parallel()
	needSignals(t)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM} {
		t.Run(s.String(), func(t *testing.T) {
			c := clitest.Start(t, "serve", "--weensy", "127.0.0.1:0", "--memcache", "127.0.0.1:0", "--memory", "64m")
			weensy := c.Expect(`^  weensy +(127\.0\.0\.1:\d+)$`)
			memcache := c.Expect(`^  memcache +(127\.0\.0\.1:\d+)$`)
			c.Expect(`^  mode +durability always: a crash loses no acknowledged write`)
			c.Expect(`^  memory +64MiB; max item size 1MiB`)
			dir := c.Expect(`^  directory +(.*weensydb-data)$`)
			c.Expect(fmt.Sprintf(`^  stop .*Ctrl-C, or SIGTERM to process %d`, c.Cmd.Process.Pid))
			testutil.Talk(t, testutil.Dial(t, weensy), "set k 5\r\nhello", "STORED #1\r\n")
			conn := testutil.Dial(t, memcache)
			testutil.Talk(t, conn, "get k\r\n", "VALUE k 0 5\r\nhello\r\nEND\r\n")
			c.Signal(s)
			if rest, err := io.ReadAll(conn); err != nil || len(rest) > 0 {
				t.Errorf("at the stop the connection gives %q and %v", rest, err)
			}
			if code, stderr := c.Exit(); code != exit.CodeOK || !strings.Contains(stderr, "msg=stopped") {
				t.Errorf("exit code %d:\n%s", code, stderr)
			}
			again := clitest.Start(t, "serve", "--dir", dir, "--weensy", "127.0.0.1:0", "--memcache", "")
			testutil.Talk(t, testutil.Dial(t, again.Expect(`^  weensy +(.*)$`)), "get k\r\n", "VALUE k 5 #1\r\nhello\r\nEND\r\n")
		})
	}
}

// TestServeAfterAKill needs no signals, so it also runs on Windows.
func TestServeAfterAKill(t *testing.T) {
	t.Parallel()
	args := []string{"serve", "--dir", t.TempDir(), "--weensy", "127.0.0.1:0", "--memcache", "", "--memory", "64m"}
	c := clitest.Start(t, args...)
	weensy := c.Expect(`^  weensy +(.*)$`)
	if advice := c.Expect(`^  stop +(Ctrl-C.*)$`); strings.Contains(advice, "SIGTERM") == (runtime.GOOS == "windows") {
		t.Errorf("on %s, the advice is %q", runtime.GOOS, advice)
	}
	testutil.Talk(t, testutil.Dial(t, weensy), "set k 5\r\nhello", "STORED #1\r\n")
	c.Signal(os.Kill)
	c.Exit()
	again := clitest.Start(t, args...)
	testutil.Talk(t, testutil.Dial(t, again.Expect(`^  weensy +(.*)$`)), "get k\r\n", "VALUE k 5 #1\r\nhello\r\nEND\r\n")
}

// TestServeCache: with --cache nobody expects anything to survive.
func TestServeCache(t *testing.T) {
	needSignals(t)
	c := clitest.Start(t, "serve", "--weensy", "", "--memcache", "127.0.0.1:0", "--cache")
	c.Expect(`^  weensy +off`)
	c.Expect(`^  mode +cache`)
	c.Expect(`^  stop `)
	c.Signal(os.Interrupt)
	if code, stderr := c.Exit(); code != exit.CodeOK || strings.Contains(stderr, "WARN") {
		t.Errorf("exit code %d:\n%s", code, stderr)
	}
}

// TestServeSecondSignal: a client takes no replies, so the stop waits for it;
// the next signal does not.
func TestServeSecondSignal(t *testing.T) {
	t.Parallel()
	needSignals(t)
	c := clitest.Start(t, "serve", "--weensy", "127.0.0.1:0", "--memcache", "", "--drain-timeout", "10m", "--write-timeout", "10m")
	conn := testutil.Dial(t, c.Expect(`^  weensy +(.*)$`))
	const size, gets = 1 << 19, 64 // more in all than any socket buffers
	testutil.Talk(t, conn, fmt.Sprintf("set k %d\r\n%s", size, strings.Repeat("x", size)), "STORED #1\r\n")
	testutil.Talk(t, conn, strings.Repeat("get k\r\n", gets), "VALUE k")
	c.Signal(syscall.SIGTERM)
	c.Expect("send another signal to exit immediately")
	c.Signal(syscall.SIGTERM)
	code, stderr := c.Exit()
	if code != exit.CodeRefused || !strings.Contains(stderr, "second signal") {
		t.Errorf("exit code %d:\n%s", code, stderr)
	}
}

// TestServeAddressesInUse: both are named, with what would work instead.
func TestServeAddressesInUse(t *testing.T) {
	weensy, memcache := testutil.Listen(t).Addr().String(), testutil.Listen(t).Addr().String()
	c := clitest.Start(t, "serve", "--weensy", weensy, "--memcache", memcache)
	code, stderr := c.Exit()
	if code != exit.CodeRefused {
		t.Errorf("exit code %d, want %d", code, exit.CodeRefused)
	}
	for flag, addr := range map[string]string{"weensy": weensy, "memcache": memcache} {
		by := ""
		if runtime.GOOS == "linux" {
			by = fmt.Sprintf(` by .+ \(process %d\)`, os.Getpid())
		}
		pattern := fmt.Sprintf(`(?m)^weensydb: %s: %s is in use%s; --%s 127\.0\.0\.1:\d+ is free$`, flag, regexp.QuoteMeta(addr), by, flag)
		if !regexp.MustCompile(pattern).MatchString(stderr) {
			t.Errorf("%q is not in:\n%s", pattern, stderr)
		}
	}
}

// TestServeChildMistakes: the exit code is the process's.
func TestServeChildMistakes(t *testing.T) {
	c := clitest.Start(t, "serve", "--memory", "5x")
	code, stderr := c.Exit()
	if want := "weensydb: --memory 5x: must be a size such as 512MiB or 4G\n"; code != exit.CodeUsage || stderr != want {
		t.Errorf("exit code %d, %q, want %q", code, stderr, want)
	}
}

// TestMistakesExit: the program prints them a line each and exits with 2.
func TestMistakesExit(t *testing.T) {
	t.Setenv("WEENSYDB_MEMORY", "5x")
	o := clitest.Invoke(t, "", "serve", "--bogus", "--max-conns", "0")
	lines := strings.Split(strings.TrimSpace(o.Stderr), "\n")
	if o.Code != exit.CodeUsage || len(lines) != 3 {
		t.Errorf("exit code %d, want %d, and 3 lines:\n%s", o.Code, exit.CodeUsage, o.Stderr)
	}
	for _, line := range lines {
		if !strings.HasPrefix(line, "weensydb: ") {
			t.Errorf("%q", line)
		}
	}
}
