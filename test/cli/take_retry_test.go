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
