//go:build integration

package cli

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestTakeRetriesAndDeadLetters(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	const take, fail = "take box --max-attempts 2 --backoff 1ms", `echo $WEENSYDB_ATTEMPT $(cat); exit 4`
	clitest.Succeed(t, "", "send", "box", "bad")
	clitest.Play(t, []clitest.ChildStep{
		{Args: take + " -- ./missing", Code: 2, Stderr: "./missing"},
		{Args: take + " --dead-letter box -- true", Code: 2, Stderr: "another mailbox"},
		{Args: "take box --dead-letter dead -- true", Code: 2, Stderr: "needs --max-attempts"},
		{Args: "take box --max-attempts=-1 -- true", Code: 2, Stderr: "negative"},
		{Args: "take " + strings.Repeat("x", 246) + " --max-attempts 1 -- true", Code: 2, Stderr: "give --dead-letter"},
		{Args: "take box --backoff=-1s -- true", Code: 2, Stderr: "negative"},
		{Args: take, Script: fail, Code: 4, Stdout: "1 bad\n"},
		{Args: take + " --renew", Script: fail, Code: 4, Stdout: "2 bad\n"},
		{Args: "send box good", Stdout: `SENT #\d+\n`},
		{Args: take, Script: "cat", Stdout: "good"},
		{Args: "move box:dead box", Stdout: "1 message moved\n"},
		{Args: "take box --backoff 1ms", Script: fail, Code: 4, Stdout: "1 bad\n"},
		{Args: "take box --backoff 20m", Script: fail, Code: 4, Stdout: "2 bad\n"},
		{Args: "peek box", Stdout: `\d+ delayed 2 (3\dm|40m)\S+ "bad"\n`},
		{Args: "send crashes job", Stdout: `SENT #\d+\n`},
	})
	clitest.Ask(t, server, "take crashes 1") // a worker that has died
	clitest.Play(t, []clitest.ChildStep{{Args: "take crashes --max-attempts 1 --dead-letter dead --wait 1s -- true", Code: 1, Stderr: "empty"}})
	wantBodies(t, server, "dead", "job")
}

func TestTakeManualAck(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	const finish = `printf 'ack\nadd result-%s 1\nsend next 1 --delay 1h\n' $(cat) | $weensydb txn >/dev/null`
	clitest.Succeed(t, "send box a\nsend box b\nsend box a", "txn")
	clitest.Play(t, []clitest.ChildStep{
		{Args: "take box --manual-ack", Script: finish},
		{Args: "take box --manual-ack --renew --lease 4s", Script: finish + "; sleep 2"}, // a renewal fails meanwhile
		{Args: "take box --manual-ack --backoff 1h", Script: finish + "; true", Code: 1, Stderr: "has not acknowledged"},
		{Args: "get result-a result-b", Stdout: `(result-. "1"\n){2}`},
		{Args: "peek box", Stdout: `\d+ delayed 1 \S+ "a"\n`},
	})
	wantBodies(t, server, "next", "1", "1")
}

func TestManualAckGoesToTheServerOfTake(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	_, other := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", other)
	clitest.Succeed(t, "", "send", "box", "job", "--server", server)
	clitest.Play(t, []clitest.ChildStep{
		{Args: "take box --manual-ack --server " + server, Script: "echo ack | $weensydb txn >/dev/null"},
	})
	wantBodies(t, server, "box")
}

func TestExpiredLeaseIsNoManualAck(t *testing.T) {
	clitest.NeedShell(t)
	const lease = 2 * time.Second
	addr := testutil.ReserveAddr(t)
	server := clitest.Start(t, "serve", "--dir", t.TempDir(), "--memory", "32M", "--weensy", "", "--http", "", "--memcache", addr)
	testutil.Eventually(t, "the server", func() bool { return clitest.Invoke(t, "", "ping", "--server", addr).Code == 0 })
	clitest.Succeed(t, "", "send", "box", "job", "--server", addr)
	pid := strconv.Itoa(server.Cmd.Process.Pid)
	take := clitest.Start(t, "take", "box", "--manual-ack", "--lease", lease.String(), "--server", addr,
		"--", "sh", "-c", "kill -STOP "+pid+"; echo stopped >&2")
	take.Expect("stopped")
	time.Sleep(lease) // it expires while take waits for the server
	if err := exec.Command("sh", "-c", "kill -CONT "+pid).Run(); err != nil {
		t.Fatal(err)
	}
	if code, stderr := take.Exit(); code != 1 {
		t.Errorf("exit code %d, want 1: %s", code, stderr)
	}
	wantBodies(t, addr, "box", "job")
}

func TestKilledMoveLosesNothing(t *testing.T) {
	t.Parallel()
	_, server := clitest.Open(t)
	bodies := numbered(500, 3)
	clitest.Succeed(t, "send from "+strings.Join(bodies, "\nsend from "), "txn", "--server", server)
	move := clitest.Start(t, "move", "from", "to", "--server", server)
	testutil.Eventually(t, "a message is moved", func() bool { return len(peekAll(t, server, "to")) > 0 })
	move.Cmd.Process.Kill() // it may have finished
	move.Exit()
	testutil.Eventually(t, "each message is in one mailbox", func() bool { // a last commit may still be running
		var all []string
		for _, m := range append(peekAll(t, server, "to"), peekAll(t, server, "from")...) {
			all = append(all, m.Body)
		}
		return slices.Equal(all, bodies)
	})
}

func TestJobFlagsAgainstRelease5(t *testing.T) {
	testutil.SkipInPlainRun(t)
	clitest.NeedShell(t)
	server := testutil.ReserveAddr(t)
	released := testutil.BuildRelease(t, "5c415246")
	clitest.StartAs(t, exec.Command(released, "serve", "--memory", "32M", "--weensy", "", "--http", "", "--memcache", server))
	t.Setenv("WEENSYDB_SERVER", server)
	testutil.Eventually(t, "the server", func() bool { return clitest.Invoke(t, "", "ping").Code == 0 })
	clitest.Succeed(t, "set k v\nsend box job", "cli")
	before := clitest.Ask(t, server, "position")
	for args, stdin := range map[string]string{
		"send box --delay 1s": "flush_all", "txn": "delete k\nsend box flush_all", "cli": "begin\nsend box flush_all --delay 1s\ncommit",
		"peek box": "", "move box other": "", "mailboxes --long": "", "locks --long": "",
		"take box --max-attempts 1 -- true": "", "take box --backoff 1s -- true": "", "import --messages": `{"key":"k","value":"w"}`,
	} {
		expectText(t, 1, "needs WeensyDB 0.6 or later", stdin, strings.Fields(args)...)
	}
	if after := clitest.Ask(t, server, "position"); after != before {
		t.Errorf("%s, and then %s", before, after)
	}
	clitest.Play(t, []clitest.ChildStep{
		{Args: "lock a", Script: "$weensydb locks", Stdout: `a \d+ \S+ 0\n`},
		{Args: "elect a -- true"},
		{Args: "take box", Script: "echo $WEENSYDB_ATTEMPT", Stdout: "0\n"},
	})
}

func TestJobCommandsAgainstRelease6(t *testing.T) {
	testutil.SkipInPlainRun(t)
	clitest.NeedShell(t)
	server := testutil.ReserveAddr(t)
	released := testutil.BuildRelease(t, "6a2167a0")
	clitest.StartAs(t, exec.Command(released, "serve", "--memory", "32M", "--weensy", "", "--http", "", "--memcache", server))
	t.Setenv("WEENSYDB_SERVER", server)
	testutil.Eventually(t, "the server", func() bool { return clitest.Invoke(t, "", "ping").Code == 0 })
	bodies := numbered(600, 3)
	sendAll(t, server, "from", bodies)
	before, number := clitest.Ask(t, server, "position"), firstNumber(t, server, "from")
	says(t, 1, "needs WeensyDB 0.7 or later", "move", "from", "to", "--number", number)
	says(t, 1, "needs WeensyDB 0.7 or later", "purge", "mailboxes", "from", "--number", number)
	says(t, 1, "needs WeensyDB 0.7 or later", "mailboxes", "--retrying")
	if after := clitest.Ask(t, server, "position"); after != before {
		t.Errorf("%s, and then %s", before, after)
	}
	says(t, 0, "600 messages moved", "move", "from", "box")
	wantBodies(t, server, "box", bodies...)
	terminated(t, 1, "take", "box", "--lease=1h")
	clitest.Play(t, []clitest.ChildStep{
		{Args: "take box --manual-ack", Script: "echo $WEENSYDB_ATTEMPT; echo ack | $weensydb txn", Stdout: `2\nACKED\n.*\n`},
	})

	large := strings.Repeat("x", 900<<10)
	for clitest.Invoke(t, large, "send", "full").Code == 0 {
	}
	for _, body := range []string{large, "last"} {
		clitest.Succeed(t, body, "send", "from")
	}
	says(t, 1, "mailbox full", "move", "from", "full")
	says(t, 0, "from 2 0 ", "mailboxes")
	says(t, 0, " ready 0 ", "peek", "from") // the second message has lost no attempt
}
